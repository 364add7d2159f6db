/**
 * A dialog that makes one change, and shows why that failed.
 * Runs on: browsers. Touches: nothing.
 */
import { useSignal } from '@preact/signals'
import type { ComponentChildren, JSX } from 'preact'
import { closeDialog, Dialog } from './dialog.js'
import { Problem } from './notice.js'

interface ActionDialogProps {
  readonly title: string
  /** The label of the submit button. */
  readonly action: string
  /** The change destroys something, so the user must type this name first. */
  readonly confirm?: string | undefined
  readonly isDisabled?: boolean
  readonly children: ComponentChildren
  /** The dialog stays open if it resolves with false. */
  run(): Promise<unknown>
}

export function ActionDialog({ title, action, confirm, isDisabled, children, run }: ActionDialogProps): JSX.Element {
  const typed = useSignal('')
  const error = useSignal<unknown>(undefined)
  const isBusy = useSignal(false)
  const isReady = !isDisabled && !isBusy.value && (confirm === undefined || typed.value === confirm)
  const submit = async (): Promise<void> => {
    if (!isReady) return
    isBusy.value = true
    error.value = undefined
    try {
      if ((await run()) !== false) closeDialog()
    } catch (thrown) {
      error.value = thrown
    }
    isBusy.value = false
  }
  return (
    <Dialog
      title={title}
      onSubmit={() => void submit()}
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
