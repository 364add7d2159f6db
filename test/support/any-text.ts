/**
 * Strings of any characters, for properties.
 * Runs on: the test process.
 */
import * as fc from 'fast-check'

/**
 * What `fc.string({ unit: 'binary' })` gives, which first makes a table of all 1,112,064 characters: that takes longer
 * than the tests that use it.
 */
export const anyText: fc.Arbitrary<string> = fc
  .array(fc.oneof(fc.nat(0x7f), fc.nat(0xd7ff), fc.integer({ min: 0xe000, max: 0x10ffff })), { maxLength: 20 })
  .map((codes) => String.fromCodePoint(...codes))
