/**
 * What a front end asks the coordinator when a producer starts.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { newUnlessOvertaken } from '#core/coordinators/transaction/messages.js'
import { nobody } from '#core/coordinators/transaction/transaction.js'
import { brokerCaller } from '#core/frontend/groups/broker-caller.js'
import { TransactionProxy } from '#core/frontend/transactions/transaction-proxy.js'

/** The coordinator answers at once, and has the id at epoch 7. */
function start() {
  const caller = { ...brokerCaller }
  const inits: unknown[] = []
  const proxy = new TransactionProxy({ loop: { nextTurn: setImmediate } } as never, {} as never)
  Object.assign(proxy, {
    stateTopic: async () => ({ partitions: [{ partitionId: 0 }] }),
    async ask(_caller: unknown, _partitionId: number, name: string, asked: unknown) {
      if (name === 'describe') return { transactions: [{ epoch: 7 }] }
      inits.push(asked)
      return { producerId: 1, epoch: 8 }
    },
  })
  const outcome = proxy.init(caller, { id: 'a', ...nobody, timeoutMs: 1000 }).catch((error: Error) => error.name)
  return { caller, inits, outcome }
}

describe('the start of a transactional producer', () => {
  it('names the epoch that the id had while the client was connected', async () => {
    const { inits, outcome } = start()
    await outcome
    expect(inits[0]).to.include({ producerId: newUnlessOvertaken, epoch: 7 })
  })

  it('is dropped if the client has left, even if the socket reports that some turns later', async () => {
    const { caller, inits, outcome } = start()
    for (let turn = 0; turn < 4; turn++) await nextTurn()
    caller.isClosed = true
    expect([await outcome, inits]).to.deep.equal(['NETWORK_EXCEPTION', []])
  })
})
