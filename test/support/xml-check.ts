/**
 * Reads XML that must be well-formed.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { XMLParser } from 'fast-xml-parser'

/** Returns the elements with their attributes, in order. */
export function elementsOf(xml: string) {
  // The parser's validator overlooks these: control characters, and & or < in an attribute.
  expect(xml).not.to.match(/[^\t\n\r -\ufffd]|&(?!(amp|lt|gt|quot|#\d+);)|="[^"]*</)
  const found = []
  const updateTag = (name, _path, attributes = {}) => found.push({ name, attributes }) > 0
  const options = { ignoreAttributes: false, attributeNamePrefix: '', ignoreDeclaration: true, htmlEntities: true }
  new XMLParser({ ...options, updateTag }).parse(xml, true)
  return found
}
