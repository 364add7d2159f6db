/**
 * librdkafka as a client, through kcat with its default settings. A run includes the start of the program.
 * Runs on: main. Touches: processes, a file of records.
 */
import { writeFileSync } from 'node:fs'
import { runTool } from '../support/processes.js'

const linesPerBlock = 1000

/** Resolves with the records a second. `file` is overwritten. */
export function produceWithKcat(broker: string, topic: string, file: string, recordBytes: number, records: number) {
  const block = `${'x'.repeat(recordBytes)}\n`.repeat(linesPerBlock)
  const blocks = Math.ceil(records / linesPerBlock)
  writeFileSync(file, Buffer.alloc(block.length * blocks, block), { flush: true })
  return rateOf(blocks * linesPerBlock, ['-P', '-b', broker, '-t', topic, '-l', file])
}

export function consumeWithKcat(broker: string, topic: string, records: number): Promise<number> {
  return rateOf(records, ['-C', '-b', broker, '-t', topic, '-o', 'beginning', '-c', String(records), '-q', '-f', ''])
}

async function rateOf(records: number, args: readonly string[]): Promise<number> {
  const startMs = performance.now()
  await runTool('kcat', args)
  return (records * 1000) / (performance.now() - startMs)
}
