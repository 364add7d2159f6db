/**
 * Text of records, with a colour for names, numbers and words. All of it is text, whatever it holds.
 * Runs on: browsers. Touches: nothing.
 */
import type { ComponentChildren } from 'preact'
import type { Part } from './json-text.js'

/** More elements than this would take long to lay out: what follows has one colour. */
const maxElements = 2000

export function PartText({ parts }: { parts: readonly Part[] }) {
  const nodes: ComponentChildren[] = []
  let plain = ''
  for (const { text, kind } of parts) {
    if (kind === 'mark' || kind === 'string' || nodes.length >= maxElements) {
      plain += text
      continue
    }
    if (plain !== '') nodes.push(plain)
    plain = ''
    nodes.push(
      <i key={nodes.length} class={kind}>
        {text}
      </i>,
    )
  }
  return (
    <>
      {nodes}
      {plain}
    </>
  )
}
