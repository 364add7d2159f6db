/**
 * The client's platform in browsers: their WebSocket, and gzip by fflate.
 * Runs on: browsers, main thread and workers. Touches: nothing by itself.
 */
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { releaseVersion } from '#core/version.js'
import { loadPart } from '../load-part.js'
import { BrowserSocket } from './browser-socket.js'
import type { Packer, Platform } from './platform.js'

export const browserPlatform: Platform = {
  defaultClientName: `streambus-browser/${releaseVersion}`,
  codecs: ['gzip'],
  prepare: () => {},
  openSocket: (request, listener) => new BrowserSocket(request, listener),
  causeOf: ({ message }) => ({ name: 'NETWORK_EXCEPTION', what: message, remedy: 'Check the address.' }),
  atEndOfTurn,
  viewOf: (bytes, start, end) => bytes.subarray(start, end),
  textOf: (bytes, start, end) => decoder.decode(bytes.subarray(start, end)),
  packer: (name) => (name === 'gzip' ? gzipPacker : undefined),
  loadUnpacker,
  packerRemedy: (name) => `Browsers pack and unpack gzip: produce with gzip what they read, not with ${name}.`,
}

let gzip: Packer['pack'] | undefined
let gunzip: Packer['unpack'] | undefined

const gzipPacker: Packer = {
  prepareToPack: () => {
    if (gzip !== undefined) return
    import('./browser-gzip-writer.js').then((writer) => (gzip = writer.gzip), console.warn)
  },
  pack: (bytes) => gzip?.(bytes),
  unpack: (bytes, maxBytes) => gunzip!(bytes, maxBytes),
}

function loadUnpacker(bytes: Uint8Array, position: number): Promise<unknown> | undefined {
  if (gunzip !== undefined || new RecordBatchView(bytes, position).codec === 0) return undefined
  return loadPart(import('./browser-gzip.js')).then((reader) => (gunzip = reader.gunzip))
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
let channel: MessageChannel | undefined
let callbacks: (() => void)[] = []

/** Uses a MessageChannel, because browsers delay chained timers by 4 ms, and by seconds in a hidden tab. */
function atEndOfTurn(callback: () => void): void {
  callbacks.push(callback)
  if (callbacks.length > 1) return
  channel ??= newChannel()
  channel.port2.postMessage(undefined)
}

function newChannel(): MessageChannel {
  const made = new MessageChannel()
  made.port1.onmessage = () => {
    const due = callbacks
    callbacks = []
    for (const callback of due) callback()
  }
  return made
}
