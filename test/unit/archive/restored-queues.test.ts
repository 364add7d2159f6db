/**
 * What a restore does to a queue's open jobs, and how its coordinator treats late and repeated requests.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { Grant } from '#core/coordinators/common/grant.js'
import type { TopicView } from '#core/coordinators/common/machine.js'
import { decode, encode } from '#core/coordinators/common/shapes.js'
import { SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { GroupCoordinator } from '#core/coordinators/group/group-coordinator.js'
import { JobRun } from '#core/coordinators/share/job-run.js'
import { cursorsAt } from '#core/coordinators/share/job-window.js'
import { shareMessages } from '#core/coordinators/share/messages.js'
import { restoreMessages } from '#core/coordinators/share/restore-requests.js'
import { noTotals } from '#core/coordinators/share/share-records.js'
import { restoredRuns } from '#workers/archive/stored-queues.js'

const topicId = 'a'.repeat(32)
const group = 'mails'
const notReady = errorTable.COORDINATOR_NOT_AVAILABLE.code

function restoringQueue() {
  const partitions = [{ partition: 0, partitionId: 7 }]
  const topic = { topicId, name: 'mails', configs: {}, partitions, archive: { state: 'restoring' } as object }
  const view = { topics: [topic], archive: { revision: 3 }, topicByName: () => undefined, topicById: () => topic }
  const machine = new GroupCoordinator(view as unknown as TopicView, new SharedBudget(64 << 20), brokerConfigOf())
  machine.finishLoading(1000, 0)
  const ask = ({ api, request }, asked: object) => {
    const body = encode(request, { revision: 3, group, ...asked })
    machine.step({ callId: 1, api, body, principal: 'p', address: '', owner: 0, readable: Grant.all }, 1000, 0)
    return machine.takeEffects().replies[0]!
  }
  const facts = { exists: true, hadWorker: true, payer: 'p', epoch: 0, entries: {}, letterSources: Grant.none }
  ask(restoreMessages.queue, { facts, totals: noTotals, topicIds: [topicId] })
  const window = { topicId, partition: 0, partitionId: -1, kind: 'changed', cursors: cursorsAt(10, 10) }
  const sendPart = (part: number, more = {}) =>
    ask(restoreMessages.window, { part, window: { ...window, runs: [new JobRun(part, 1, part)] }, ...more }).code
  const { describe } = shareMessages
  const waiting = () => decode(describe.response, ask(describe, { visible: Grant.all }).body).waiting
  return { topic, ask, sendPart, waiting }
}

describe('a restored queue', () => {
  it('has no job that the point lacks, and its locked jobs are ready without that attempt', () => {
    const locked = Object.assign(new JobRun(0, 2, 9), { state: 'locked', attempts: 2, isAlone: true })
    const runs = restoredRuns([locked, new JobRun(3, 5, 1), new JobRun(8, 1, 6)], { end: 5 })
    expect(runs.map(({ offset, count }) => `${offset}+${count}`)).to.deep.equal(['3+2', '0+2'])
    expect(runs[1]).to.include({ state: 'ready', attempts: 1, isAlone: false })
  })

  it('ignores repeated parts, and refuses one that follows a missing part or belongs to another plan', () => {
    const { sendPart, waiting } = restoringQueue()
    expect([1, 0, 1, 0, 1, 3].map((part) => sendPart(part))).to.deep.equal([notReady, 0, 0, 0, 0, notReady])
    expect(sendPart(0, { revision: 2 })).to.equal(notReady)
    expect(waiting()).to.equal(2)
  })

  it('is left alone once its topic is open, and is dropped only in a promotion', () => {
    const { topic, ask, sendPart, waiting } = restoringQueue()
    sendPart(0)
    topic.archive = {}
    expect([sendPart(1), ask(restoreMessages.drop, {}).code, waiting()]).to.deep.equal([0, 0, 1])
  })

  it('follows the ACLs of its new cluster for dead letters, whatever their version', () => {
    const stored = Grant.fromStrings(['mail', '\t["read","topic","User:ann",500]'])
    expect(stored.withoutVersions().toStrings()).to.deep.equal(['mail', '\t["read","topic","User:ann",0]'])
  })
})
