/**
 * Connects, joins an empty group, and waits for the first record.
 * Runs on: main. Touches: the stage, a process.
 */
import { runTool } from '../compare/processes.js'
import type { Round } from './figures.js'
import { firstRecordProgram, timeFirstRecord } from './first-record.js'
import type { Part } from './stage.js'

const topic = 'joined'
const protocols = { classic: 'Kafka, classic protocol', consumer: 'Kafka, new protocol' }

export const joining: Part = async (stage) => {
  const { address, kafka } = stage
  await stage.createTopic(topic, 1, 100)
  return async (round) => {
    const joinMs = await timeFirstRecord(address, topic, `warm-${round}`)
    const coldJoinMs = Number(await runTool(process.execPath, [firstRecordProgram, address, topic, `cold-${round}`]))
    const found: Round = { StreamBus: { joinMs, coldJoinMs } }
    if (kafka === undefined) return found
    for (const [protocol, subject] of Object.entries(protocols)) {
      const { seconds } = await kafka.command('join', { topic, group: `${protocol}-${round}`, protocol })
      found[subject] = { joinMs: seconds! * 1000 }
    }
    return found
  }
}
