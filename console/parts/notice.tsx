/**
 * Notices that replace a page's contents: loading, error, empty and forbidden. Each states the situation and what to
 * do.
 * Runs on: browsers. Touches: nothing.
 */
import { type ReadonlySignal, useSignal } from '@preact/signals'
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#src/client/browser.js'
import type { Answer, Asked } from '../store/answer.js'
import { nowMs } from '../frame/clock.js'
import { capital, roughSpanText } from '../words.js'
import { Button } from './button.js'

export function Notice({ title, text, children }: { title: string; text?: string; children?: ComponentChildren }) {
  return (
    <div class="notice">
      <h2>{title}</h2>
      {text !== undefined && <p>{text}</p>}
      {children !== undefined && <div class="actions">{children}</div>}
    </div>
  )
}

/** A page's heading: its name, followed by facts and then actions. */
export function Title({
  text,
  facts,
  children,
}: {
  text: string
  facts?: ComponentChildren
  children?: ComponentChildren
}) {
  return (
    <div class="title">
      <h1>{text}</h1>
      <p class="facts">{facts}</p>
      {children !== undefined && <div class="actions">{children}</div>}
    </div>
  )
}

/** A figure with its label. */
export function Fact({ value, children }: { value: ComponentChildren; children?: ComponentChildren }) {
  return (
    <span>
      <b>{value}</b> {children}
    </span>
  )
}

const quietMs = 300
const slowMs = 1500
const blankRows = 24

/** A loading placeholder the size of the expected content. It shows nothing if the content arrives quickly. */
export function Blank({ rows = blankRows }: { rows?: number }) {
  const isLate = useSignal(false)
  const sinceMs = useRef(nowMs.peek())
  useEffect(() => {
    const timer = setTimeout(() => {
      isLate.value = true
    }, quietMs)
    return () => clearTimeout(timer)
  }, [])
  if (!isLate.value) return null
  return (
    <div class="blank" role="status" aria-label="Loading">
      {nowMs.value - sinceMs.current > slowMs && <p class="note">Waiting for the broker</p>}
      {Array.from({ length: rows }, (_, index) => (
        <i key={index} />
      ))}
    </div>
  )
}

export function errorTexts(thrown: unknown): { readonly message: string; readonly remedy: string } {
  const { name, message, remedy } = StreamBusError.from(thrown)
  // These messages begin with the principal's name, which must keep its case.
  const isDenied = name.endsWith('_AUTHORIZATION_FAILED')
  return { message: isDenied ? `${message}.` : sentence(message), remedy: message.includes(remedy) ? '' : remedy }
}

function sentence(text: string): string {
  const first = capital(text)
  return /[.!?]$/.test(first) ? first : `${first}.`
}

/** Shows the error of an action that the user has just requested. */
export function Problem({ error }: { error: unknown }) {
  if (error === undefined) return null
  const { message, remedy } = errorTexts(error)
  return (
    <p class="bad" role="alert">
      {message} {remedy}
    </p>
  )
}

interface ErrorNoticeProps {
  /** What can't be read, such as "The topics". */
  readonly what: string
  readonly error: StreamBusError
  /** 0 if no retry is scheduled. */
  readonly retryAtMs?: number
  again?(): void
}

export function ErrorNotice({ what, error, retryAtMs = 0, again }: ErrorNoticeProps) {
  const { message, remedy } = errorTexts(error)
  if (error.name.endsWith('_AUTHORIZATION_FAILED')) {
    const text = `${message} An admin can add the permission on the Access page.`
    return (
      <Notice title="You may not see this page" text={text}>
        <a class="button main" href="/topics">
          Your topics
        </a>
        <a class="button" href="/settings">
          Use another token
        </a>
      </Notice>
    )
  }
  const waitMs = retryAtMs - nowMs.value
  const next =
    retryAtMs > 0 ? ` This page asks again by itself${waitMs > 500 ? `, next in ${roughSpanText(waitMs)}` : ''}.` : ''
  return (
    <div class="notice">
      <p class="faint code">{error.name}</p>
      <h2>{what} can’t be read at the moment</h2>
      <p>
        {message} {errorTable[error.name].retriable ? '' : remedy}
        {next}
      </p>
      {again !== undefined && (
        <div class="actions">
          <Button look="main" onClick={again}>
            Ask now
          </Button>
        </div>
      )}
    </div>
  )
}

/** A warning above figures that could not be refreshed. */
export function Stale({ error }: { error: StreamBusError | undefined }) {
  if (error === undefined) return null
  return (
    <p class="caveat" role="status">
      What follows is out of date. {errorTexts(error).message}
    </p>
  )
}

interface AnsweredProps<Value> {
  readonly of: Asked<Value>
  readonly what: string
  readonly rows?: number
  children(value: Value): ComponentChildren
}

/** Renders the broker's answer, or a placeholder or error in its place. */
export function Answered<Value>({ of: { answer, again }, what, rows, children }: AnsweredProps<Value>) {
  const { value, error, retryAtMs } = (answer as ReadonlySignal<Answer<Value>>).value
  // A stale answer is more useful than an error notice, unless the right to see it was revoked.
  const isDenied = error?.name.endsWith('_AUTHORIZATION_FAILED') ?? false
  if (value !== undefined && !isDenied) {
    return (
      <>
        <Stale error={error} />
        {children(value)}
      </>
    )
  }
  if (error !== undefined) return <ErrorNotice what={what} error={error} retryAtMs={retryAtMs} again={again} />
  return <Blank {...(rows === undefined ? {} : { rows })} />
}

/** Browsers remember a script that failed to load, so only a reload helps. */
export function NotLoaded(): JSX.Element {
  return (
    <Notice title="This part of the console could not be loaded" text="The broker was away, or has been upgraded.">
      <button type="button" class="button main" onClick={() => location.reload()}>
        Load the page again
      </button>
    </Notice>
  )
}
