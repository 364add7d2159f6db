/**
 * The frame around every page: the navigation, the tape, and the alert for an unreachable broker.
 * Runs on: browsers. Touches: the title of the document.
 */
import { useSignalEffect } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { OpenDialog, showDialog } from '../parts/dialog.js'
import { refreshFailure } from '../sign-in/provider.js'
import { timeText } from '../words.js'
import { address } from './address.js'
import { ClusterMark, CutOff, OtherConsoles } from './cluster-mark.js'
import { Palette } from './palette.js'
import { pages } from './pages.js'
import { newRelease, offlineSinceMs, session, signOut } from './session.js'
import { Icon, Tape } from './tape.js'

const mark = 'M1 1.5h18v5H1zM1 7.5h11v5H1zM1 13.5h15v5H1z'
const glass =
  'M7 2a5 5 0 1 0 3 9l3.500 3.500 1-1L11 10A5 5 0 0 0 7 2zm0 1.500a3.500 3.500 0 1 1 0 7 3.500 3.500 0 0 1 0-7z'
const maxThumbs = 4

const currentPath = () => address.value.path[0] ?? ''

function NavigationLinks({ count }: { count?: number }) {
  return (
    <>
      {pages.value.slice(0, count).map(({ path, name }) => (
        <a key={path} href={`/${path}`} aria-current={currentPath() === path ? 'page' : undefined}>
          {name}
        </a>
      ))}
    </>
  )
}

const openPalette = () => showDialog(<Palette />)

function Top({ isIn }: { isIn: boolean }) {
  return (
    <header class="top">
      <a class="brand" href="/">
        <svg class="mark" viewBox="0 0 20 20" aria-hidden="true">
          <path d={mark} />
        </svg>
        StreamBus
      </a>
      <span class="place">{location.host}</span>
      {isIn && (
        <>
          <nav class="nav" aria-label="Pages">
            <NavigationLinks />
          </nav>
          <ClusterMark />
          <button type="button" class="find" aria-keyshortcuts="Control+K" onClick={openPalette}>
            <Icon path={glass} />
            <span>Go to, or do</span>
            <kbd aria-hidden="true">Ctrl K</kbd>
          </button>
        </>
      )}
    </header>
  )
}

/** The navigation bar for phones, within reach of a thumb. */
function Thumbs() {
  const isElsewhere = !pages.value.slice(0, maxThumbs).some(({ path }) => path === currentPath())
  return (
    <nav class="thumbs" aria-label="Pages, short">
      <NavigationLinks count={maxThumbs} />
      <button type="button" class={`button plain ${isElsewhere ? 'here' : ''}`} onClick={openPalette}>
        More
      </button>
    </nav>
  )
}

function Alert() {
  const sinceMs = offlineSinceMs.value
  const state = session.value
  const hasData = state.kind === 'lost'
  const signInProblem = state.kind === 'postponed' ? state.reason : hasData && refreshFailure.value?.reason
  return (
    <div class="alert" role="alert">
      {newRelease.value !== '' && (
        <p class="news">
          The broker is now release {newRelease.value}, and this page is older.{' '}
          <button type="button" class="button small" onClick={() => location.reload()}>
            Load the new one
          </button>
        </p>
      )}
      {signInProblem && (
        <p class="news">
          <b>Your sign-in has to wait,</b> because {signInProblem}. This page tries again by itself.{' '}
          <button type="button" class="button small" onClick={signOut}>
            Sign out
          </button>
        </p>
      )}
      {sinceMs > 0 && (
        <p>
          <b>
            {location.host} has not answered since {timeText(sinceMs)}.
          </b>{' '}
          {hasData
            ? 'Everything below is from then. This page connects again by itself, and goes on where it stopped.'
            : 'This page tries again every 2 s.'}
          <OtherConsoles />
        </p>
      )}
      <CutOff />
    </div>
  )
}

/** `isIn` is true once the broker has accepted the session. */
export function Frame({ isIn, children }: { isIn: boolean; children: ComponentChildren }) {
  const [first = '', second = ''] = address.value.path
  const page = pages.value.find(({ path }) => path === first)?.name ?? ''
  const title = isIn ? [second, page, 'StreamBus'] : ['Sign in', 'StreamBus']
  useLayoutEffect(() => {
    document.title = title.filter((part) => part !== '').join(' · ')
  })
  useSignalEffect(() => {
    document.body.classList.toggle('offline', offlineSinceMs.value > 0)
  })
  return (
    <>
      <a class="skip" href="#page">
        Skip to the page
      </a>
      <Top isIn={isIn} />
      {isIn && <Tape />}
      <Alert />
      {children}
      {isIn && <Thumbs />}
      <OpenDialog />
    </>
  )
}
