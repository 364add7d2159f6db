/**
 * The sentences of the page "Audit".
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { sentenceOf } from '../../../console/audit/sentence.js'
import { topicAcl } from '../../support/access-fixture.js'

const usual = { principal: 'ann', address: '', resource: 'topic', resourceName: 'orders', outcome: 'done', details: {} }
const textOf = (operation: string, fields = {}) => sentenceOf({ ...usual, operation, ...fields })
const ofRows = (...changes: object[]) => textOf('ChangeRows', { resource: 'cluster', details: { changes } })
const acl = (action: string, fields = {}) => ({ table: 'acls', action, ...topicAcl('bob', 'pay', fields) })

describe("an audit entry's sentence", () => {
  it('says how the request ended', () => {
    const failure = { outcome: 'failed', details: { message: 'it is in use' } }
    expect(
      [{}, { outcome: 'denied' }, { outcome: 'started' }, failure].map((one) => textOf('DeleteTopic', one)),
    ).to.eql([
      'ann deleted topic orders.',
      'ann was not allowed to delete topic orders.',
      'ann asked to delete topic orders. No outcome is recorded.',
      'ann failed to delete topic orders: it is in use.',
    ])
    expect(textOf('Authenticate', { principal: '', outcome: 'denied' })).to.equal('Somebody was not allowed to log in.')
  })

  it('tells the four changes of a right apart', () => {
    const deny = { permission: 'deny', operation: 'all' }
    expect([acl('set'), acl('delete'), acl('set', deny), acl('delete', deny)].map((one) => ofRows(one))).to.eql([
      'ann granted User:bob permission to read topic “pay”.',
      'ann revoked from User:bob permission to read topic “pay”.',
      'ann denied User:bob permission to do anything with topic “pay”.',
      'ann stopped denying User:bob permission to do anything with topic “pay”.',
    ])
    expect(ofRows(...Array(5).fill(acl('set')))).to.match(/“pay”, and applied 3 more changes\.$/)
  })

  it('names each part of a change of a user', () => {
    const user = { table: 'users', action: 'edit', name: 'bob' }
    expect(ofRows({ ...user, isNew: true, roles: [], tokenIds: ['a'] })).to.equal('ann created user bob.')
    expect(ofRows({ ...user, roles: ['admin'], tokenIds: ['a'] })).to.equal(
      'ann saved user bob with the roles admin and added a token for user bob.',
    )
    expect(ofRows({ ...user, disabled: true })).to.equal('ann disabled user bob.')
  })

  it('names the topics of a restore, also if the request is cut off', () => {
    const details = { request: '{"action":"restore","topics":["a","b' }
    expect(textOf('ManageArchive', { resourceName: '', details })).to.equal('ann started a restore of a, b.')
  })

  it('keeps a name as it is, and has words for any operation', () => {
    expect(textOf('CreateTopic', { resourceName: '$&#' })).to.equal('ann created topic $&#.')
    expect(textOf('InspectBroker', { resourceName: '' })).to.equal('ann called InspectBroker on the cluster.')
  })
})
