/**
 * Pages that are loaded after the first one, so that it stays small.
 * Runs on: browsers. Touches: the broker, over HTTP.
 */
import { signal } from '@preact/signals'
import type { ComponentType } from 'preact'
import type * as laterPages from '../later-pages.js'
import { Blank, NotLoaded, Title } from '../parts/notice.js'

type LaterPages = typeof laterPages

const pages = signal<LaterPages | 'failed' | undefined>(undefined)
let loading: Promise<unknown> | undefined

export function loadLaterPages(): void {
  loading ??= import('../later-pages.js').then(
    (loaded) => (pages.value = loaded),
    () => (pages.value = 'failed'),
  )
}

/** A whole page gives its `title`, which stays in view while its script is missing. */
export function later<Props extends object>(
  pick: (all: LaterPages) => ComponentType<Props>,
  title = '',
): ComponentType<Props> {
  return (props) => {
    loadLaterPages()
    if (typeof pages.value === 'object') {
      const Page = pick(pages.value)
      return <Page {...props} />
    }
    return (
      <>
        {title !== '' && <Title text={title} />}
        {pages.value === 'failed' ? <NotLoaded /> : <Blank />}
      </>
    )
  }
}
