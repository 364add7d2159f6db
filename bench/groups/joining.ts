/**
 * Connects, joins an empty group, and waits for the first record.
 * Runs on: main. Touches: the stage, a process.
 */
import { runTool } from '../support/processes.js'
import { firstRecordProgram, timeFirstRecord } from './first-record.js'
import type { Prepare } from './stage.js'

const topic = 'joined'

export const joining: Prepare = async (stage) => {
  const { address, kafka } = stage
  await stage.createTopic(topic, 1, 100)
  return async ({ subject, round }) => {
    if (subject !== 'streambus') {
      const protocol = subject === 'kafka-classic' ? 'classic' : 'consumer'
      const { seconds } = await kafka!.command('join', { topic, group: `${protocol}-${round}`, protocol })
      return { joinMs: seconds! * 1000 }
    }
    const joinMs = await timeFirstRecord(address, topic, `warm-${round}`)
    const coldJoinMs = Number(await runTool(process.execPath, [firstRecordProgram, address, topic, `cold-${round}`]))
    return { joinMs, coldJoinMs }
  }
}
