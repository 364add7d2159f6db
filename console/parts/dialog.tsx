/**
 * Dialogs, used only to create, move or delete something. One is open at a time.
 * Runs on: browsers. Touches: nothing.
 */
import { signal } from '@preact/signals'
import { type ComponentChildren, createContext, type VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { visits } from '../frame/address.js'
import { offlineSinceMs } from '../frame/session.js'

const open = signal<VNode | undefined>(undefined)
/** Numbers the dialogs, so that none inherits the state of the one before it. */
let shownCount = 0

export const IsInDialog = createContext(false)

/** Shows a component whose outermost element is a `Dialog` or a `Modal`. */
export function showDialog(dialog: VNode): void {
  open.value = (
    <IsInDialog.Provider key={++shownCount} value={true}>
      {dialog}
    </IsInDialog.Provider>
  )
}

export function closeDialog(): void {
  open.value = undefined
}

// A dialog belongs to the page that opened it.
visits.subscribe(closeDialog)

export const isDialogOpen = () => open.peek() !== undefined

/** Renders the open dialog, if there is one. */
export function OpenDialog() {
  return open.value ?? null
}

export function Modal({ label, look, children }: { label: string; look: string; children: ComponentChildren }) {
  const element = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => {
    const before = document.activeElement
    element.current!.showModal()
    return () => {
      if (before instanceof HTMLElement && before.isConnected) before.focus({ preventScroll: true })
    }
  }, [])
  return (
    <dialog
      ref={element}
      class={look}
      aria-label={label}
      onClose={closeDialog}
      onClick={(event) => {
        // The backdrop belongs to the dialog element, so this is a click outside its contents.
        if (event.target === element.current && look === 'palette') closeDialog()
      }}
    >
      {children}
    </dialog>
  )
}

interface DialogProps {
  readonly title: string
  readonly children: ComponentChildren
  /** The submit button, labelled with its action. */
  readonly action: ComponentChildren
  /** The broker has the request, so closing the dialog doesn't cancel it. */
  readonly isSent?: boolean
  onSubmit(): void
  onInput?(): void
}

/** It submits nothing while the broker is away, because the request would wait for it and arrive by surprise. */
export function Dialog({ title, children, action, isSent, onSubmit, onInput }: DialogProps) {
  const isOffline = offlineSinceMs.value > 0
  return (
    <Modal label={title} look="">
      <form
        class="dialog"
        noValidate
        onInput={onInput}
        onSubmit={(event) => {
          event.preventDefault()
          if (!isOffline) onSubmit()
        }}
      >
        <h2>{title}</h2>
        {children}
        {(isSent || isOffline) && (
          <p class="warn" role="status">
            {isSent
              ? 'The broker hasn’t answered yet. It may still make the change if you stop waiting.'
              : 'The broker doesn’t answer, so nothing is sent. Try again when it is back.'}
          </p>
        )}
        <div class="actions">
          <button type="button" class="button" onClick={closeDialog}>
            {isSent ? 'Stop waiting' : 'Cancel'}
          </button>
          {action}
        </div>
      </form>
    </Modal>
  )
}
