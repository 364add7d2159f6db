/**
 * In the single executable: as much of piscina as the broker uses. The real one starts its threads from files.
 * Runs on: main.
 */
const { EventEmitter } = require('node:events')
const { basename } = require('node:path')
const { textAsset } = require('./assets.cjs')

const { Worker } = process.getBuiltinModule('node:worker_threads')

const runAndTell = `
const threads = require('node:worker_threads')
Promise.resolve(module.exports.default(threads.workerData)).then((result) => threads.parentPort.postMessage(result))
`

class Piscina extends EventEmitter {
  constructor({ filename, resourceLimits, workerData }) {
    super()
    this.workerData = workerData
    this.resourceLimits = resourceLimits
    this.code = textAsset(`workers/${basename(filename)}`)
    this.workers = new Set()
  }

  /** One thread a job. */
  run(job, { transferList, signal } = {}) {
    return new Promise((resolve, reject) => {
      const worker = new Worker(this.code + runAndTell, {
        eval: true,
        workerData: { ...this.workerData, ...job },
        transferList,
        resourceLimits: this.resourceLimits,
      })
      const abort = () => worker.terminate()
      signal?.addEventListener('abort', abort)
      this.workers.add(worker)
      worker.once('message', resolve)
      worker.once('error', reject)
      worker.once('exit', (code) => {
        signal?.removeEventListener('abort', abort)
        this.workers.delete(worker)
        reject(new Error(`the job ended with code ${code}`))
      })
    })
  }

  async destroy() {
    await Promise.all([...this.workers].map((worker) => worker.terminate()))
  }
}

module.exports = { Piscina }
