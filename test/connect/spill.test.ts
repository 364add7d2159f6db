/**
 * The parts of a comparison that bound its memory and keep its digits.
 * Runs on: the test process. Touches: a temporary file.
 */
import { expect } from 'chai'
import { membersOf } from '#src/tools/connect/postgres/json-members.js'
import { Spill } from '#src/tools/connect/postgres/spill.js'

describe("a comparison's spill", () => {
  it("divides lines into small groups, and keeps each key's lines together and in order", async () => {
    const spill = new Spill(40_000)
    for (let number = 0; number < 300_000; number++)
      await spill.add(`é${number % 100_000}\t${number}\t${'x'.repeat(40)}`)
    let [keyCount, largest] = [0, 0]
    for await (const { lines } of spill.groups()) {
      const numbers = new Map<string, number[]>()
      for await (const some of lines)
        for (const [key, number] of some.map((line) => line.split('\t')))
          numbers.set(key, [...(numbers.get(key) ?? []), Number(number)])
      for (const [key, [a, b, c]] of numbers)
        if (key !== `é${a}` || b !== a + 1e5 || c !== b + 1e5) expect.fail(`${key}: ${[a, b, c]}`)
      keyCount += numbers.size
      largest = Math.max(largest, numbers.size)
    }
    await spill.close()
    expect(keyCount).to.equal(100_000)
    expect(largest).to.be.below(100)
  })

  it("splits an object into its members' own texts", () => {
    expect([...membersOf('{"a,\\":":9007199254740993, "b":{"c":[1,"}\\\\"]},"d":null}')]).to.deep.equal([
      ['"a,\\":"', '9007199254740993'],
      ['"b"', '{"c":[1,"}\\\\"]}'],
      ['"d"', 'null'],
    ])
  })
})
