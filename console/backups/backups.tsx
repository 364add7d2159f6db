/**
 * The page "Backups": the state of the archive and the region, its points, and the topics that can be brought back.
 * Runs on: browsers. Touches: the broker.
 */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import type { ArchiveStatus, ListedDeletion, PointList, RestoreRequest } from '#core/archive/archive-api.js'
import { archiveProblemsOf } from '#core/archive/archive-summary.js'
import { laterWarnings } from '#core/archive/plan-texts.js'
import { recordsText } from '#core/archive/record-counts.js'
import { copyNameOf } from '#core/archive/restore-request.js'
import type { Client } from '#src/client/browser.js'
import { manageArchive } from '#src/client/manage-requests.js'
import { mayAdminister } from '../frame/session.js'
import { Backups } from '../overview/backups.js'
import type { BrokerState } from '../overview/verdict.js'
import { Button } from '../parts/button.js'
import { showDialog } from '../parts/dialog.js'
import { Answered, Notice, Title } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { TopicLinks } from '../pipeline/node-parts.js'
import { useAnswer } from '../store/answer.js'
import { capital, exactText, none } from '../words.js'
import { type Begun, begun, momentText, Restore } from './restore.js'

const refreshMs = 2000
const outcomeMs = 500

/** The client has no type for the fields that only the console reads. */
const stateOf = async (client: Client, signal: AbortSignal): Promise<BrokerState> =>
  (await client.admin().clusterStatus({ signal })) as unknown as BrokerState

function RestoreButton({
  start,
  label = 'Restore',
}: {
  start: RestoreRequest
  label?: string | undefined
}): JSX.Element {
  return (
    <Button look="small" onClick={() => showDialog(<Restore start={start} />)}>
      {label}
    </Button>
  )
}

interface DeletionsProps {
  readonly title: string
  readonly list: readonly ListedDeletion[]
  /** Returns the row's button. */
  actionOf(deletion: ListedDeletion): ComponentChildren
}

function Deletions({ title, list, actionOf }: DeletionsProps): JSX.Element {
  return (
    <section>
      <h2>{title}</h2>
      {list.length === 0 ? (
        <p class="note">The backups have no deleted topic.</p>
      ) : (
        <Table
          label={title}
          columns={[
            ['Topic', 'words'],
            ['Deleted', 'words'],
            ['Records', 'grow low'],
            ['Action', 'num'],
          ]}
          rows={[...list]
            .sort((one, other) => other.deletedMs - one.deletedMs)
            .map((one) => [
              one.name,
              momentText(one.deletedMs),
              one.count ? recordsText(one.count) : none,
              actionOf(one),
            ])}
        />
      )}
    </section>
  )
}

function Points({ list, mayRestore }: { list: PointList; mayRestore: boolean }): JSX.Element {
  const { points, named, count, deleted, replaced } = list
  const all = [...new Map([...points, ...named].map((point) => [point.number, point])).values()]
  const nameOf = (number: number): string => named.flatMap((one) => (one.number === number ? one.name : [])).join(', ')
  const buttonOf = ({ name, point }: ListedDeletion, as?: string): ComponentChildren =>
    mayRestore && <RestoreButton start={{ topics: [name], at: { number: point }, as }} label={as && 'Restore a copy'} />
  return (
    <>
      <Deletions title="Deleted topics" list={deleted} actionOf={buttonOf} />
      {replaced.length > 0 && (
        <Deletions
          title="Earlier versions of topics that exist"
          list={replaced}
          actionOf={(one) => buttonOf(one, copyNameOf(one.name, `at-${one.point}`))}
        />
      )}
      <section>
        <h2>
          Points{' '}
          {count > all.length && (
            <span class="faint">
              {all.length} of {exactText(count)}, ever fewer towards the oldest
            </span>
          )}
        </h2>
        <Table
          label="Points"
          columns={[['Point'], ['Time', 'words'], ['Name', 'words grow'], ['Action', 'num']]}
          rows={all
            .sort((one, other) => other.number - one.number)
            .map(({ number, timeMs, isWhole }) => [
              number,
              momentText(timeMs) + (isWhole ? '' : ', not whole'),
              nameOf(number),
              mayRestore && isWhole && <RestoreButton key="" start={{ at: { number } }} />,
            ])}
        />
      </section>
    </>
  )
}

/** Resolves with the topics that the restore has ended without, or with null while it runs. */
async function missingAfter(client: Client, names: readonly string[], signal: AbortSignal): Promise<string[] | null> {
  if ((await stateOf(client, signal)).archive?.restore !== undefined) return null
  // A cancelled restore also leaves the status, but its topics are gone.
  const existing = new Set((await client.admin().listTopics({ signal })).map(({ name }) => name))
  return names.filter((name) => !existing.has(name) && !name.startsWith('__'))
}

function Outcome({ shown, started, onEnd }: Begun & { onEnd(): void }): JSX.Element {
  const names = started.topics.map(({ as }) => as)
  // The first result stays, so that a later restore or deletion doesn't change it.
  const ended = useRef<string[] | null>(null)
  const missing = useAnswer(
    async (client, signal) => (ended.current ??= await missingAfter(client, names, signal)),
    '',
    outcomeMs,
  ).answer.value.value
  const element = useRef<HTMLElement>(null)
  useEffect(() => void element.current!.scrollIntoView({ block: 'nearest' }), [])
  useEffect(() => void (missing && onEnd()), [missing])
  return (
    <section role="status" ref={element}>
      <h2>The restore {missing ? (missing.length > 0 ? 'has ended early' : 'is done') : 'has begun'}</h2>
      {missing?.length ? (
        <p class="bad">It was cancelled, or somebody deleted its topics. These are missing: {missing.join(', ')}.</p>
      ) : (
        <p>
          It {missing ? 'has restored' : 'restores'} <TopicLinks names={names} />.
        </p>
      )}
      {laterWarnings(shown, started).map((note) => (
        <p key={note} class="warn">
          {capital(note)}
        </p>
      ))}
    </section>
  )
}

function Archive({ archive }: { archive: ArchiveStatus }): JSX.Element {
  useEffect(() => () => void (begun.value = undefined), [])
  // Each listing is an entry of the audit log, so it is not repeated by itself.
  const asked = useAnswer((client) => manageArchive(client, 'list', {}), String(archive.restore === undefined), 0, true)
  const mayRestore = archive.region.role === 'primary' && archive.restore === undefined
  return (
    <>
      {begun.value && <Outcome key={begun.value} {...begun.value} onEnd={asked.again} />}
      <div class="tools">
        {mayRestore && <RestoreButton start={{}} label="Restore topics" />}
        <Button look="small" onClick={asked.again}>
          List again
        </Button>
      </div>
      <Answered of={asked} what="The points" rows={4}>
        {(list) => <Points list={list} mayRestore={mayRestore} />}
      </Answered>
    </>
  )
}

export function BackupsPage(): JSX.Element {
  const asked = useAnswer(stateOf, '', refreshMs)
  return (
    <>
      <Title text="Backups" />
      <Answered of={asked} what="The backups">
        {({ archive, uptimeMs = 0 }) =>
          archive === undefined ? (
            <Notice title="Backups are off" text="Set archiveUrl to a folder or a bucket, and restart the broker." />
          ) : (
            <>
              {archiveProblemsOf(archive, uptimeMs).map(({ what, remedy, severity }) => (
                <p key={what} class={`why reason ${severity === 'error' ? 'bad' : 'warn'}`}>
                  <b>{what}</b> {remedy}
                </p>
              ))}
              <Backups archive={archive} heading="State" />
              {mayAdminister('alter') && <Archive archive={archive} />}
            </>
          )
        }
      </Answered>
    </>
  )
}
