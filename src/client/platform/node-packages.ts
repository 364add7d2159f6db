/**
 * Loads optional packages, also in a program that a bundler has made. Bundlers leave these packages out.
 * Runs on: main thread of clients and of the broker. Touches: the module loader.
 */
import * as modules from 'node:module'
import { isAbsolute } from 'node:path'

/** A bundle for CommonJS has its own place in `__filename`. Its `import.meta.url` is missing or wrong. */
function ownPlace(): string {
  // A check with `typeof` won't do: webpack makes it true even in an ES module, which has no such variable.
  try {
    return isAbsolute(__filename) ? __filename : import.meta.url
  } catch {
    return import.meta.url
  }
}

const place = ownPlace()

/** Throws if the package isn't installed. */
export function loadPackage(name: string): unknown {
  // webpack replaces a call of `createRequire` that it recognises.
  return Reflect.apply(modules.createRequire, undefined, [place])(name)
}
