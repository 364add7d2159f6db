/**
 * The order in which a connection's requests reach the coordinators, and how long the proxy keeps a connection.
 * Runs on: the test process.
 */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect } from 'chai'
import { type CoordinatorCaller, GroupProxy } from '#core/frontend/groups/group-proxy.js'

describe('the group proxy', () => {
  it('lets no request pass those that wait for the topic of the groups, whenever it comes', async () => {
    const topic = { isInternal: true, partitions: [{ partitionId: 0 }] }
    const context = {
      router: { flushShards: () => undefined },
      cluster: { image: () => ({ topicByName: () => topic }) },
    }
    for (let delay = 0; delay < 8; delay++) {
      const proxy = new GroupProxy(context as never, undefined as never)
      const sent: number[] = []
      proxy['send'] = (_caller, _partitionId, _api, body) => {
        sent.push(body[0]!)
        return Promise.resolve(body)
      }
      const ask = (number: number) => proxy.ask({} as CoordinatorCaller, 26, 'shop', Uint8Array.of(number))
      const first = ask(1)
      for (let step = 0; step < delay; step++) await Promise.resolve()
      await Promise.all([first, ask(2)])
      expect(sent, `after ${delay} steps`).to.deep.equal([1, 2])
    }
  })

  it('keeps the order of two commits when one between them is refused', async () => {
    const proxy = new GroupProxy({ router: { flushShards: () => undefined } } as never, undefined as never)
    const sent: number[] = []
    proxy.ask = (_caller, _api, _group, body) => {
      sent.push(body[0]!)
      return Promise.resolve(body)
    }
    const caller = {} as CoordinatorCaller
    const commit = (number: number, check?: Promise<void>) =>
      proxy.askInOrder(caller, 26, 'shop', Uint8Array.of(number), check)
    let pass = (): void => undefined
    const answers = Promise.allSettled([
      commit(1, new Promise((resolve) => (pass = resolve))),
      commit(2, Promise.reject(new Error('beyond the end'))),
      commit(3),
    ])
    await nextTurn()
    pass()
    await answers
    expect(sent).to.deep.equal([1, 3])
  })

  it('lets go of a closed connection although no new one comes', () => {
    const forwarder = { coordinate: () => undefined }
    const proxy = new GroupProxy({ router: { forwarder } } as never, undefined as never)
    const [staying, leaving] = [{ isClosed: false }, { isClosed: false }]
    const ask = (caller: object) => void proxy.send(caller as CoordinatorCaller, 0, 26, Uint8Array.of())
    ask(staying)
    ask(leaving)
    leaving.isClosed = true
    for (let count = 0; count < 300; count++) ask(staying)
    expect([...proxy['connections'].values()]).to.deep.equal([staying])
  })
})
