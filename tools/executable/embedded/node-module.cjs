/**
 * In the single executable: `node:module`, whose `createRequire` finds what was put in instead of a folder of packages.
 * Runs on: every thread of the executable.
 */
const { loadFile, loadNative, remove, unpack } = require('./assets.cjs')

const natives = {
  bufferutil: 'bufferutil',
  koffi: 'koffi',
  '@node-rs/crc32': 'crc32',
  snappy: 'snappy',
  'lz4-napi': 'lz4',
}

function embeddedRequire(id) {
  if (id.startsWith('node:')) return process.getBuiltinModule(id)
  if (id === 'ws') return require('ws')
  if (id === 'pino') return require('pino')
  if (id === 'string-width') return require('string-width')
  if (id in natives) return loadNative(natives[id])
  if (id.endsWith('.node')) return loadUws(id)
  throw Object.assign(new Error(`this executable does not hold ${id}`), { code: 'MODULE_NOT_FOUND' })
}

/** The front end looks for its binary in the folder of its package: there is one for as long as it takes to load it. */
embeddedRequire.resolve = {
  paths() {
    try {
      return [(uwsFolder ??= unpackUws())]
    } catch {
      // The executable was built without it, or can't write a temporary file.
      return []
    }
  },
}

let uwsFolder

function unpackUws() {
  const { platform, arch, versions } = process
  const folder = unpack('uws.node', `uWebSockets.js/uws_${platform}_${arch}_${versions.modules}.node`)
  process.once('exit', removeUws)
  return folder
}

function removeUws() {
  if (uwsFolder !== undefined) remove(uwsFolder)
  uwsFolder = undefined
}

function loadUws(path) {
  try {
    return loadFile(path)
  } finally {
    removeUws()
  }
}

module.exports = { ...process.getBuiltinModule('node:module'), createRequire: () => embeddedRequire }
