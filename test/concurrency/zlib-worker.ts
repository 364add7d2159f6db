/**
 * Lingers between making a handle of zlib and initialising it. It also serves as the entry of a job pool.
 * Runs on: a worker thread.
 */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import {
  brotliCompressSync,
  brotliDecompressSync,
  createBrotliDecompress,
  createGzip,
  gunzip,
  gunzipSync,
  gzipSync,
} from 'node:zlib'
import { guardZlib } from '#workers/shared/guard-zlib.js'

guardZlib()
const [gzipped, brotli] = [gzipSync('a'), brotliCompressSync('a')]
const uses = {
  gzipSync: () => gzipSync('a'),
  gunzipSync: () => gunzipSync(gzipped),
  gunzip: () => gunzip(gzipped, () => undefined),
  createGzip: () => createGzip().close(),
  brotliDecompressSync: () => brotliDecompressSync(brotli),
}

export default function run({ use, port }: { use: keyof typeof uses; port: MessagePort }) {
  for (const stream of [createGzip(), createBrotliDecompress()]) {
    const handles = Object.getPrototypeOf(stream._handle)
    const { init } = handles
    handles.init = function (...args) {
      port.postMessage('between')
      Atomics.wait(workerData?.gate ?? new Int32Array(new SharedArrayBuffer(4)), 0, 0, workerData?.gate ? 60_000 : 200)
      return init.apply(this, args)
    }
    stream.close()
  }
  for (;;) uses[use]()
}

if (workerData?.use !== undefined) run({ use: workerData.use, port: parentPort! })
