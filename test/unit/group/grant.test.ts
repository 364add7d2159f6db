/**
 * Which names a grant allows, and the bytes that brokers exchange for it.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { Grant } from '#core/coordinators/common/grant.js'
import { partialDescriptionRequest } from '#core/coordinators/common/partial-description.js'
import { decode, encode } from '#core/coordinators/common/shapes.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'

const grantOf = (...prefixes: string[]): Grant => Grant.fromStrings(prefixes)

describe('a grant', () => {
  it('allows the names that begin with one of its prefixes', () => {
    const names = ['orders.eu', 'orders', 'audit', '']
    expect(names.filter((name) => grantOf('orders.', 'a').allows(name))).to.deep.equal(['orders.eu', 'audit'])
    expect(names.filter((name) => Grant.all.allows(name))).to.deep.equal(names)
    expect(names.filter((name) => Grant.none.allows(name))).to.deep.equal([])
  })

  it("strictly allows the broker's own topics only if a prefix names them", () => {
    expect(Grant.all.allowsStrictly('orders')).to.equal(true)
    for (const name of ['__consumer_offsets', '_connectors', '_connectors-shop'])
      expect(Grant.all.allowsStrictly(name)).to.equal(false)
    expect(grantOf('_connector').allowsStrictly('_connectors')).to.equal(true)
    expect(grantOf('*', '__consumer').allowsStrictly('__consumer_offsets')).to.equal(true)
  })

  it('narrows a search to sorted prefixes that do not overlap', () => {
    const grant = grantOf('shop.b', 'audit', 'shop.a.x', 'shop.a')
    expect(grant.prefixesWithin('shop.')).to.deep.equal(['shop.a', 'shop.b'])
    expect(grant.prefixesWithin('audit.eu')).to.deep.equal(['audit.eu'])
    expect(grant.prefixesWithin('x')).to.deep.equal([])
  })

  it('equals only a grant with the same prefixes', () => {
    const others = [grantOf('a', 'b'), grantOf('a'), grantOf('a', 'c')]
    expect(others.map((other) => grantOf('a', 'b').equals(other))).to.deep.equal([true, false, false])
  })

  it('travels between brokers as a count and its prefixes', () => {
    const expected = new ByteWriter()
    expected.string('billing')
    expected.u32(2)
    expected.string('orders.')
    expected.string('*')
    const request = { group: 'billing', visible: grantOf('orders.', '*') }
    expect(encode(partialDescriptionRequest, request)).to.deep.equal(expected.copy())
    expect(decode(partialDescriptionRequest, expected.copy())).to.deep.equal(request)
  })
})
