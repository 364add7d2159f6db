/**
 * Shows a long server-side list as a table, including its loading, error and empty states.
 * Runs on: browsers. Touches: nothing by itself.
 */
import type { ComponentChildren } from 'preact'
import type { ListPart, ServerList } from '../store/server-list.js'
import { exactText } from '../words.js'
import { Blank, ErrorNotice, Stale } from './notice.js'
import { List, type RowProps } from './table.js'

interface ServerTableProps<Item> {
  readonly list: ServerList<Item, ListPart<Item>>
  /** The table's name, such as "Topics". The error notice uses it too. */
  readonly label: string
  /** The CSS class that defines the columns. */
  readonly look: string
  readonly head: ComponentChildren
  /** The style of each column's cells. See `Column`. */
  readonly looks: readonly (string | undefined)[]
  cells(item: Item): readonly ComponentChildren[]
  keyOf(item: Item): string | number
  rowProps?(item: Item): RowProps
  /** Identifies the list. When it changes, the table scrolls to the top. */
  readonly listKey: string
  /** Shown instead of a table that has no rows. */
  readonly empty: ComponentChildren
}

export function ServerTable<Item>(props: ServerTableProps<Item>) {
  const { list, label, look, head, looks, cells, keyOf, rowProps, listKey, empty } = props
  const total = list.newest.value?.total
  const error = list.error.value
  if (error !== undefined && (total === undefined || error.name.endsWith('_AUTHORIZATION_FAILED'))) {
    return <ErrorNotice what={label} error={error} />
  }
  if (total === undefined) return <Blank />
  if (total === 0) return <>{empty}</>
  return (
    <List
      label={label}
      look={look}
      listKey={listKey}
      head={head}
      above={<Stale error={error} />}
      count={total}
      onSight={(first, end) => list.look(first, end)}
      keyOf={(index) => {
        const item = list.item(index)
        return item === undefined ? index : keyOf(item)
      }}
      rowProps={(index) => {
        const item = list.item(index)
        return item === undefined ? { class: 'waits' } : (rowProps?.(item) ?? {})
      }}
      row={(index) => {
        const item = list.item(index)
        if (item === undefined) return <span role="cell">Row {exactText(index + 1)}</span>
        return cells(item).map((cell, column) => (
          <span key={column} role="cell" class={looks[column]}>
            {cell}
          </span>
        ))
      }}
    />
  )
}
