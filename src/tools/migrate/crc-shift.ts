/**
 * Computes how changing a prefix changes the CRC-32C of the whole, without rereading the rest. A CRC is a polynomial
 * remainder, so each following byte multiplies the change by x^8.
 * Runs on: main. Touches: nothing.
 */
const polynomial = 0x82f63b78

/** Multiplies modulo the polynomial. The highest bit is x^0. */
function product(one: number, other: number): number {
  let result = 0
  for (let rest = one | 0, factor = other; rest !== 0; rest <<= 1) {
    if (rest < 0) result ^= factor
    factor = (factor >>> 1) ^ (factor & 1 ? polynomial : 0)
  }
  return result
}

/** The multipliers for 1, 2, 4 and so on following bytes. */
const powers = [1 << (31 - 8)]
while (powers.length < 31) powers.push(product(powers.at(-1)!, powers.at(-1)!))

/**
 * `change` is the XOR of the old and the new prefix's CRCs. Returns the XOR of the old and the new CRCs of the whole.
 */
export function shiftedChange(change: number, followingBytes: number): number {
  let result = change
  for (let bit = 0, rest = followingBytes; rest !== 0 && result !== 0; bit++, rest >>>= 1) {
    if (rest & 1) result = product(result, powers[bit]!)
  }
  return result
}
