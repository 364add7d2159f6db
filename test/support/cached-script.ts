/**
 * Runs a script with the code that V8 compiled for an earlier process or thread.
 * Runs on: the processes and threads that tests start. Touches: build/test/programs, which each build empties.
 */

// Importing node:fs would load all of its streams, too.
const { readFileSync, renameSync, writeFileSync } = process.getBuiltinModule('node:fs')
const { isAscii } = process.getBuiltinModule('node:buffer')
const { fileURLToPath } = process.getBuiltinModule('node:url')
const { Script } = process.getBuiltinModule('node:vm')

/** Where the header of V8's cached code has the hash of V8's flags. */
const flagHash = { start: 12, end: 16 }

export function programFile(name: string): string {
  return fileURLToPath(new URL(`../programs/${name}`, import.meta.url))
}

/** Returns the script's value. Runs with the same `kind` call much the same functions, and share a cache. */
export function runCached(filename: string, kind: string): unknown {
  const cacheFile = `${filename}.${process.version}.${kind}`
  const source = readFileSync(filename)
  const cachedData = readCache(cacheFile)
  // Decoding a megabyte as UTF-8 takes several milliseconds more.
  const script = new Script(source.toString(isAscii(source) ? 'latin1' : 'utf8'), { filename, cachedData })
  if (cachedData === undefined) {
    const write = () => publish(cacheFile, script.createCachedData())
    process.once('exit', write)
    // Most brokers are killed.
    setTimeout(write, 1000).unref()
  }
  return script.runInThisContext()
}

/**
 * V8 rejects code that was saved under other flags, and every broker sets flags for WebAssembly while it starts. They
 * don't affect bytecode, so the cache gets the hash of the current flags.
 */
function readCache(file: string): Buffer | undefined {
  try {
    const cachedData = readFileSync(file)
    new Script('').createCachedData().copy(cachedData, flagHash.start, flagHash.start, flagHash.end)
    return cachedData
  } catch {
    // This is the first run of its kind.
    return undefined
  }
}

/** Writes the file so that no reader sees a part of it, and returns whether that worked. */
export function publish(file: string, content: Buffer | string): boolean {
  const temporary = `${file}.${process.pid}.${process.hrtime.bigint()}`
  try {
    writeFileSync(temporary, content)
    renameSync(temporary, file)
    return true
  } catch {
    // Some tests run as a user who may not write here.
    return false
  }
}
