/**
 * The console, served at a broker's own address. Chooses the page from the URL and the session.
 * Runs on: browsers. Touches: the document.
 */
import { type ComponentType, render } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { Cluster } from './cluster/cluster.js'
import { watchCluster } from './store/cluster.js'
import { watchHistory } from './store/live.js'
import { address, followLinks } from './frame/address.js'
import { startClock } from './frame/clock.js'
import { Frame } from './frame/frame.js'
import { listenForKeys } from './frame/keys.js'
import { later, loadLaterPages } from './frame/later.js'
import { Palette } from './frame/palette.js'
import { pages } from './frame/pages.js'
import { me, session, startSession, watchRights } from './frame/session.js'
import { Groups } from './groups/groups.js'
import { Overview } from './overview/overview.js'
import { showDialog } from './parts/dialog.js'
import { Blank, Notice, Title } from './parts/notice.js'
import { applyPreferences } from './preferences.js'
import { Refused, SignIn } from './sign-in/sign-in.js'
import { Topic } from './topic/topic.js'
import { Topics } from './topics/topics.js'

/** With `isFull`, the page takes the window's height and scrolls internally. */
interface Content {
  readonly show: ComponentType
  readonly isFull?: boolean
}

const laterPagesMs = 2000

const contents: Readonly<Record<string, Content>> = {
  '': { show: Overview },
  topics: { show: Topics, isFull: true },
  groups: { show: Groups },
  queues: { show: later((all) => all.Queues, 'Queues') },
  pipeline: { show: later((all) => all.Pipeline, 'Pipeline') },
  backups: { show: later((all) => all.BackupsPage, 'Backups') },
  schemas: { show: later((all) => all.Schemas, 'Schemas') },
  connections: { show: later((all) => all.Connections, 'Connections'), isFull: true },
  cluster: { show: Cluster },
  access: { show: later((all) => all.Access, 'Access') },
  audit: { show: later((all) => all.Audit, 'Audit') },
  settings: { show: later((all) => all.Settings, 'Settings') },
}

function contentOf([first = '', second]: readonly string[]): Content {
  if (first === 'topics' && second !== undefined) return { show: Topic, isFull: true }
  // The navigation leaves out Backups while they are off, but their page says how to turn them on.
  const isOpen = pages.value.some(({ path }) => path === first) || (first === 'backups' && me.value?.seesBroker)
  return isOpen ? contents[first]! : { show: NoPage }
}

function NoPage() {
  return (
    <>
      <Title text="There is no such page" />
      <Notice title="The link may be mistyped, or for another release" text={location.pathname}>
        <a class="button main" href="/">
          Overview
        </a>
      </Notice>
    </>
  )
}

function Page() {
  const { path } = address.value
  const { show: Show, isFull } = contentOf(path)
  // Remount for a different page or topic, but not for a different connection, whose list stays in place.
  const key = path[0] === 'connections' ? path[0] : path.slice(0, 2).join('/')
  const main = useRef<HTMLElement>(null)
  const isFirst = useRef(true)
  useEffect(() => {
    // After following a link, a keyboard user continues from the top of the page.
    if (!isFirst.current) main.current!.focus({ preventScroll: true })
    isFirst.current = false
  }, [key])
  return (
    <main key={key} ref={main} id="page" tabIndex={-1} class={`page-${path[0] ?? 'overview'} ${isFull ? 'full' : ''}`}>
      <Show />
    </main>
  )
}

function App() {
  const state = session.value
  if ('client' in state) {
    return (
      <Frame isIn>
        <Page />
      </Frame>
    )
  }
  return (
    <Frame isIn={false}>
      <main id="page" tabIndex={-1}>
        {state.kind === 'signed-out' && <SignIn error={state.error} />}
        {state.kind === 'refused' && <Refused error={state.error} />}
        {state.kind === 'postponed' && <Title text="Waiting for your provider" />}
        {state.kind === 'connecting' && <Blank />}
      </main>
    </Frame>
  )
}

applyPreferences()
followLinks()
startClock()
watchHistory()
watchCluster()
listenForKeys(() => {
  if ('client' in session.peek()) showDialog(<Palette />)
})
document.body.replaceChildren()
render(<App />, document.body)
void startSession()
void watchRights()
// The other pages must still open once the broker has gone away.
setTimeout(loadLaterPages, laterPagesMs)
