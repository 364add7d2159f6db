/**
 * Says whether a backup could bring back the records that a dialog is about to delete.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import type { JSX } from 'preact'
import type { Client } from '#src/client/browser.js'
import { backupOf } from '#src/client/topic-coverage.js'
import { client } from '../frame/session.js'
import { useAnswer } from '../store/answer.js'
import { recordsText } from '../words.js'

type Backup = Awaited<ReturnType<typeof backupOf>>

export interface BackupCheck {
  readonly isKnown: boolean
  readonly note: JSX.Element
  /** Asks again just before the deletion. Resolves with false if there is a new warning to read first. */
  isAsShown(): Promise<boolean>
}

const ask = (current: Client, topic: string): Promise<Backup> => backupOf(current, topic).catch(() => 'unknown')
const hasGap = (backup: Backup | undefined): boolean => typeof backup === 'object' && backup.gap !== undefined

function warningOf(topic: string, backup: Backup): string | undefined {
  if (backup === 'off') return 'Backups are off, so nothing can bring them back.'
  if (backup === 'unknown') return 'This page can’t check the backups, so the records may be lost for good.'
  const { gap, last } = backup
  const older = last === undefined ? '' : ` Point ${last.point} has ${recordsText(last)} of it.`
  return gap && `Topic ${topic} ${gap}. Deleting them loses them for good.${older}`
}

/** It doesn't poll, because each question makes the broker write a point. */
export function useBackupCheck(topic: string): BackupCheck {
  const first = useAnswer((current) => ask(current, topic), topic).answer.value.value
  const second = useSignal<Backup | undefined>(undefined)
  const backup = second.value ?? first
  const warning = backup && warningOf(topic, backup)
  return {
    isKnown: backup !== undefined,
    note: (
      <p class={warning && 'warn'} role="status">
        {warning ?? (backup ? 'Only a restore from the backups can bring them back.' : 'Checking the backups …')}
      </p>
    ),
    isAsShown: async () => {
      if (typeof backup !== 'object' || hasGap(backup)) return true
      second.value = await ask(client.value!, topic)
      return warningOf(topic, second.value) === undefined
    },
  }
}
