/**
 * Colours the names, numbers and literals in a record. Everything is rendered as text, whatever it contains.
 * Runs on: browsers. Touches: nothing.
 */
import type { ComponentChildren } from 'preact'
import type { Part } from './json-text.js'

/** More elements would be slow to lay out, so the rest is not coloured. */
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
