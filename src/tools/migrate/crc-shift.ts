/**
 * What a change in front of some bytes does to their CRC-32C, without reading them again. A CRC is a remainder of
 * polynomials, so bytes that follow multiply the change by x^8 each.
 * Runs on: main. Touches: nothing.
 */
const polynomial = 0x82f63b78

/** Modulo the polynomial. The highest bit is x^0. */
function product(one: number, other: number): number {
  let result = 0
  for (let rest = one | 0, factor = other; rest !== 0; rest <<= 1) {
    if (rest < 0) result ^= factor
    factor = (factor >>> 1) ^ (factor & 1 ? polynomial : 0)
  }
  return result
}

/** For 1, 2, 4 and more bytes. */
const powers = [1 << (31 - 8)]
while (powers.length < 31) powers.push(product(powers.at(-1)!, powers.at(-1)!))

/** `change`: the CRCs of the old and the new front, XORed. Returns the same for the whole. */
export function shiftedChange(change: number, followingBytes: number): number {
  let result = change
  for (let bit = 0, rest = followingBytes; rest !== 0 && result !== 0; bit++, rest >>>= 1) {
    if (rest & 1) result = product(result, powers[bit]!)
  }
  return result
}
