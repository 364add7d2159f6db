/**
 * Which refusals of a put the client repeats.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { repeatAboveQuota } from '#src/client/keys/repeat-above-quota.js'

describe('a refused put', () => {
  const outcomeAfter = (error: StreamBusError): Promise<string> =>
    repeatAboveQuota({}, 'key', Promise.reject(error), async () => 'repeated').catch(() => 'failed')

  it('is repeated if the reason is a quota, whatever the words', async () => {
    const error = new StreamBusError('THROTTLING_QUOTA_EXCEEDED', 'other words')
    expect(await outcomeAfter(withReason(error, { reason: 'ABOVE_QUOTA' }))).to.equal('repeated')
  })

  it('fails for another limit with the same code, because it may be stored', async () => {
    expect(await outcomeAfter(new StreamBusError('THROTTLING_QUOTA_EXCEEDED', 'above its quota'))).to.equal('failed')
  })
})
