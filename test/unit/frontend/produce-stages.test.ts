/**
 * The timed stages of a write that came without a WebSocket.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { KafkaFixture } from '../../support/kafka-fixture.js'

describe('the stages of a write over HTTP', () => {
  it('end with its own turn, not with the next answer on some WebSocket', async () => {
    const fixture = await KafkaFixture.start()
    try {
      const post = (path: string, body: object) =>
        fetch(`http://127.0.0.1:${fixture.broker.port}/v1/${path}`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify(body),
        })
      await post('topics', { name: 'timed' })
      await post('topics/timed/records', { value: 1 })
      const countOf = (stage: string) => fixture.metric(`produce_stage_seconds_count{stage="${stage}",thread="main"}`)
      expect([await countOf('reply'), await countOf('total')]).to.deep.equal([1, 1])
    } finally {
      await fixture.broker.close()
    }
  })
})
