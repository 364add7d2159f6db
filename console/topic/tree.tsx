/**
 * Shows JSON as a tree that expands level by level. Any value can become a filter condition, and any number a chart.
 * Runs on: browsers. Touches: nothing.
 */
import { useSignal } from '@preact/signals'
import type { ComponentChild } from 'preact'
import { visible } from '#core/base/text/safe-text.js'
import { address, hrefOf } from '../frame/address.js'
import { Button } from '../parts/button.js'
import { exactText } from '../words.js'
import { endOf, entriesOf, type Part, withoutQuotes } from './json-text.js'

const maxEntries = 200
const maxCharacters = 2000
/** The reserved words of the filter language. */
const reserved = new Set([
  ...'as break const continue else false for function if import in'.split(' '),
  ...'let loop namespace null package return true var void while'.split(' '),
])

/** Returns `value.address.city` or `value["order id"]`. `name` includes its quotes. */
function pathTo(path: string, name: string): string {
  const plain = withoutQuotes(name)
  return /^[A-Za-z_]\w*$/.test(plain) && !reserved.has(plain) ? `${path}.${plain}` : `${path}[${name}]`
}

interface BranchProps {
  readonly parts: readonly Part[]
  /** Where the object or list begins. */
  readonly start: number
  /** The path as a filter spells it, or undefined inside an array. */
  readonly path: string | undefined
  add(condition: string): void
}

function Offers({ path, part, add }: { path: string; part: Part; add: (condition: string) => void }) {
  return (
    <span class="offers">
      <Button look="plain" onClick={() => add(`${path} == ${part.text}`)}>
        only these
      </Button>
      {part.kind === 'number' && (
        <a href={hrefOf(['topics', address.value.path[1]!.split('+')[0]!, 'chart'], { field: path })}>chart</a>
      )}
    </span>
  )
}

function Leaf({ part, path, add }: { part: Part; path: string | undefined; add: (condition: string) => void }) {
  const isOffered = path !== undefined && part.text.length <= 200
  return (
    <>
      <span class={part.kind === 'word' ? 'boolean' : part.kind}>{visible(part.text.slice(0, maxCharacters))}</span>
      {part.text.length > maxCharacters && <span class="faint"> and more: see Text</span>}
      {isOffered && <Offers path={path} part={part} add={add} />}
    </>
  )
}

function Branch({ parts, start, path, add }: BranchProps) {
  const isObject = parts[start]!.text === '{'
  const entries = entriesOf(parts, start, endOf(parts, start))
  if (entries.length === 0)
    return <p class="faint">{isObject ? 'An object without fields' : 'A list without entries'}</p>
  return (
    <ul class="tree">
      {entries.slice(0, maxEntries).map((entry, index) => {
        const name = isObject ? parts[entry]!.text : String(index)
        // Skip the name and the colon to reach the value.
        const at = isObject ? entry + 2 : entry
        const part = parts[at]
        const here = path === undefined || !isObject ? undefined : pathTo(path, name)
        const label = <i>{isObject ? visible(withoutQuotes(name)) : name}</i>
        if (part === undefined) return <li key={entry}>{label}</li>
        return (
          <li key={entry}>
            {part.kind === 'mark' ? (
              <Opening label={label} parts={parts} start={at} path={here} add={add} isOpen={path === 'value'} />
            ) : (
              <>
                {label} <Leaf part={part} path={here} add={add} />
              </>
            )}
          </li>
        )
      })}
      {entries.length > maxEntries && (
        <li class="faint">and {exactText(entries.length - maxEntries)} more: see Text</li>
      )}
    </ul>
  )
}

/** Collapsed branches are not drawn, so deep values cost nothing. */
function Opening({
  label,
  isOpen,
  ...branch
}: BranchProps & { readonly label: ComponentChild; readonly isOpen: boolean }) {
  const isShown = useSignal(isOpen)
  const { parts, start } = branch
  const isList = parts[start]!.text === '['
  const count = isList ? entriesOf(parts, start, endOf(parts, start)).length : 0
  return (
    <details
      open={isShown.value}
      onToggle={(event) => {
        isShown.value = event.currentTarget.open
      }}
    >
      <summary>
        {label} {isList && <span class="faint">{count === 1 ? '1 entry' : `${count} entries`}</span>}
      </summary>
      {isShown.value && <Branch {...branch} />}
    </details>
  )
}

export function Tree({ parts, add }: { parts: readonly Part[]; add: (condition: string) => void }) {
  return <Branch parts={parts} start={0} path="value" add={add} />
}
