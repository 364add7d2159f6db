/**
 * The reference pages name every error, configuration key and message. `npm run check -- docs` compares their text.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import { topicConfigRows } from '#core/base/config/topic-config.js'
import { errorRows } from '#core/base/errors/error-table.js'
import { oldestProtocolVersion, oldestRelease } from '#core/version.js'
import { messageRows } from '#core/wire/protocol/message-table.js'
import { readText } from './source-tree.js'

function expectNamed(page: string, names: readonly string[]): void {
  const text = readText(page)
  expect(names.length, `rows of ${page}`).to.be.greaterThan(0)
  expect(names.filter((name) => !text.includes(`\`${name}\``) && !text.includes(`[${name}]`))).to.deep.equal([])
}

describe('the upgrade page', () => {
  it('states the oldest client and peer that the code accepts', () => {
    const stated = readText('docs/upgrading.md').matchAll(/(?:brokers of release|protocol version) (\S+) or later \|/g)
    expect(Array.from(stated, ([, one]) => one)).to.deep.equal([
      oldestRelease,
      `${oldestProtocolVersion}`,
      oldestRelease,
    ])
  })
})

describe('reference pages', () => {
  it('name every error', () => expectNamed('docs/reference/errors.md', Object.keys(errorRows)))
  it('name every broker configuration key', () =>
    expectNamed('docs/reference/configuration.md', Object.keys(brokerConfigRows)))
  it('name every topic configuration key', () =>
    expectNamed('docs/reference/configuration.md', Object.keys(topicConfigRows)))
  it('name every message', () => expectNamed('docs/reference/protocol-messages.md', Object.keys(messageRows)))

  it('give no error code twice', () => {
    const codes = Object.values(errorRows).map((row) => row.code)
    expect(codes.filter((code, index) => codes.indexOf(code) !== index)).to.deep.equal([])
  })
})
