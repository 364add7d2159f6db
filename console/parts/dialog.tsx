/**
 * Dialogs, used only to create, move or delete something. One is open at a time.
 * Runs on: browsers. Touches: nothing.
 */
import { signal } from '@preact/signals'
import type { ComponentChildren, VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

const open = signal<VNode | undefined>(undefined)

/** Shows a component whose outermost element is a `Dialog` or a `Modal`. */
export function showDialog(dialog: VNode): void {
  open.value = dialog
}

export function closeDialog(): void {
  open.value = undefined
}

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
  onSubmit(): void
}

export function Dialog({ title, children, action, onSubmit }: DialogProps) {
  return (
    <Modal label={title} look="">
      <form
        class="dialog"
        noValidate
        onSubmit={(event) => {
          event.preventDefault()
          onSubmit()
        }}
      >
        <h2>{title}</h2>
        {children}
        <div class="actions">
          <button type="button" class="button" onClick={closeDialog}>
            Cancel
          </button>
          {action}
        </div>
      </form>
    </Modal>
  )
}
