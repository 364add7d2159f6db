/**
 * The page "Backups": the state of the archive and the region, its points, and the topics that can be brought back.
 * Runs on: browsers. Touches: the broker.
 */
import type { JSX } from 'preact'
import type { ArchiveStatus, PointList, RestoreRequest } from '#core/archive/archive-api.js'
import { archiveProblemsOf } from '#core/archive/archive-summary.js'
import { recordsText } from '#core/archive/record-counts.js'
import { copyNameOf } from '#core/archive/restore-request.js'
import { manageArchive } from '#src/client/manage-requests.js'
import { mayAdminister } from '../frame/session.js'
import { Backups } from '../overview/backups.js'
import type { BrokerState } from '../overview/verdict.js'
import { Button } from '../parts/button.js'
import { showDialog } from '../parts/dialog.js'
import { Answered, Notice, Title } from '../parts/notice.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { exactText, none } from '../words.js'
import { momentText, Restore } from './restore.js'

const refreshMs = 2000

function RestoreButton({ start, label = 'Restore' }: { start: RestoreRequest; label?: string }): JSX.Element {
  return (
    <Button look="small" onClick={() => showDialog(<Restore start={start} />)}>
      {label}
    </Button>
  )
}

function Points({ list, mayRestore }: { list: PointList; mayRestore: boolean }): JSX.Element {
  const { points, named, count, deleted, replaced = [] } = list
  const gone = [...deleted, ...replaced].sort((one, other) => other.deletedMs - one.deletedMs)
  const all = [...new Map([...points, ...named].map((point) => [point.number, point])).values()]
  const nameOf = (number: number): string => named.flatMap((one) => (one.number === number ? one.name : [])).join(', ')
  return (
    <>
      <section>
        <h2>Deleted topics</h2>
        {gone.length === 0 ? (
          <p class="note">The backups have no deleted topic.</p>
        ) : (
          <Table
            label="Deleted topics"
            columns={[
              ['Topic', 'words'],
              ['Deleted', 'words'],
              ['Records', 'grow low'],
              ['Action', 'num'],
            ]}
            rows={gone.map((one) => {
              const as = replaced.includes(one) ? copyNameOf(one.name, `at-${one.point}`) : undefined
              const start = { topics: [one.name], at: { number: one.point }, as }
              return [
                one.name,
                momentText(one.deletedMs),
                one.count ? recordsText(one.count) : none,
                mayRestore && <RestoreButton key="" start={start} />,
              ]
            })}
          />
        )}
      </section>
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

function Archive({ archive }: { archive: ArchiveStatus }): JSX.Element {
  // Each listing is an entry of the audit log, so it is not repeated by itself.
  const asked = useAnswer((client) => manageArchive(client, 'list', {}), String(archive.restore === undefined), 0, true)
  const mayRestore = archive.region.role === 'primary' && archive.restore === undefined
  return (
    <>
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
  // The client has no type for the fields that only the console reads.
  const asked = useAnswer(
    async (client, signal) => (await client.admin().clusterStatus({ signal })) as unknown as BrokerState,
    '',
    refreshMs,
  )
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
