/**
 * A dialog that makes one change, and shows why that failed.
 * Runs on: browsers. Touches: nothing.
 */
import { useSignal } from '@preact/signals'
import type { ComponentChildren, JSX } from 'preact'
import { refreshAnswers } from '../store/answer.js'
import { closeDialog, Dialog } from './dialog.js'
import { useLeaving } from './leaving.js'
import { Problem } from './notice.js'

const slowMs = 1000

interface ActionDialogProps {
  readonly title: string
  /** The label of the submit button. */
  readonly action: string
  /** The change destroys something, so the user must type this name first. */
  readonly confirm?: string | undefined
  readonly isDisabled?: boolean
  readonly children: ComponentChildren
  /** The dialog stays open if it resolves with false. Pass `signal` to each request: it aborts on closing. */
  run(signal: AbortSignal): Promise<unknown>
}

export function ActionDialog({ title, action, confirm, isDisabled, children, run }: ActionDialogProps): JSX.Element {
  const typed = useSignal('')
  const error = useSignal<unknown>(undefined)
  const isBusy = useSignal(false)
  const isSlow = useSignal(false)
  const leaving = useLeaving()
  const isReady = !isDisabled && !isBusy.value && (confirm === undefined || typed.value === confirm)
  const submit = async (): Promise<void> => {
    if (!isReady) return
    isBusy.value = true
    error.value = undefined
    const timer = setTimeout(() => (isSlow.value = true), slowMs)
    try {
      if ((await run(leaving)) !== false) {
        refreshAnswers()
        // Another dialog may be open by now.
        if (!leaving.aborted) closeDialog()
      }
    } catch (thrown) {
      error.value = thrown
    }
    clearTimeout(timer)
    isBusy.value = isSlow.value = false
  }
  return (
    <Dialog
      title={title}
      isSent={isSlow.value}
      onSubmit={() => void submit()}
      onInput={() => (error.value = undefined)}
      action={
        <button type="submit" class={`button ${confirm === undefined ? 'main' : 'bad'}`} disabled={!isReady}>
          {action}
        </button>
      }
    >
      {children}
      {confirm !== undefined && (
        <>
          <label for="sure">Type {confirm} to go on</label>
          <input
            id="sure"
            class="code"
            autocomplete="off"
            spellcheck={false}
            value={typed.value}
            onInput={(event) => (typed.value = event.currentTarget.value)}
          />
        </>
      )}
      <Problem error={error.value} />
    </Dialog>
  )
}
