/**
 * What the coordinator of consumer groups refuses.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { refusals } from '#core/coordinators/group/refusals.js'

describe('refusals of the group coordinator', () => {
  it('name the value, and cut it when it is long', () => {
    const errors = [
      refusals.groupName('x'.repeat(1000)),
      refusals.unknownGroup('shop'),
      refusals.groupInUse('shop', 3),
      refusals.unknownMember('shop', 'm'),
      refusals.fencedMember('shop', 'm', 7, 8),
      refusals.fencedInstance('shop', 'pod-1'),
      refusals.tooMany('members of group "shop"', 1000),
      refusals.unknownAssignor('best'),
      refusals.pattern('(', 'missing closing )'),
      refusals.notOwner(7),
      refusals.metadata(5000, 4096),
    ]
    expect(errors.map(({ code, message }) => `${errorNameOf(code)}: ${message}`)).to.deep.equal([
      `INVALID_GROUP_ID: the group name "${'x'.repeat(300)}..." has 1000 bytes`,
      'GROUP_ID_NOT_FOUND: there is no group "shop"',
      'NON_EMPTY_GROUP: group "shop" has 3 members',
      'UNKNOWN_MEMBER_ID: group "shop" has no member "m"',
      'FENCED_MEMBER_EPOCH: member "m" of group "shop" has epoch 8, not 7',
      'FENCED_INSTANCE_ID: a newer member of group "shop" has taken over the instance id "pod-1"',
      'GROUP_MAX_SIZE_REACHED: members of group "shop": at most 1000',
      'UNSUPPORTED_ASSIGNOR: the assignor is "best"; expected uniform or range',
      'INVALID_REGULAR_EXPRESSION: the pattern "(" can\'t be used: missing closing )',
      'STALE_MEMBER_EPOCH: the member does not own the partition with epoch 7',
      'OFFSET_METADATA_TOO_LARGE: the text with the offset has 5000 bytes; at most 4096',
    ])
  })
})
