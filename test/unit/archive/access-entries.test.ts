/**
 * The changes that give a cluster the rows of a point.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { changesTowards } from '#core/archive/access-entries.js'
import { RowTables } from '#core/cluster/metadata/row-tables.js'

const acl = (permission: string, name: string) => ({
  principal: 'User:*',
  permission,
  operation: 'read',
  resource: 'topic',
  pattern: 'literal',
  name,
})

describe('the rows of a point', () => {
  it('withdraw rights before they grant any, and leave equal rows and unknown tables alone', () => {
    const tables = new RowTables()
    const before = {
      users: [{ name: 'old user' }],
      acls: [acl('deny', 'old denial'), acl('allow', 'old grant'), acl('allow', 'kept')],
      settings: [{ name: 'maxFetches', value: '7' }],
    }
    for (const change of changesTowards(tables, before)) tables.apply(change, 1)
    const acls = [acl('allow', 'new grant'), acl('deny', 'new denial'), acl('allow', 'kept')]
    expect(
      changesTowards(tables, { users: [{ name: 'new user' }], acls }).map(({ action, row }) => `${action} ${row.name}`),
    ).to.deep.equal([
      'delete old user',
      'delete old grant',
      'set new denial',
      'set new user',
      'set new grant',
      'delete old denial',
    ])
  })
})
