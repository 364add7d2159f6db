/**
 * Buttons that show their result in place of their label, and commands to copy.
 * Runs on: browsers. Touches: the clipboard.
 */
import { useSignal } from '@preact/signals'
import type { ComponentChildren, JSX } from 'preact'

const answerMs = 1400

type ButtonProps = Omit<JSX.IntrinsicElements['button'], 'onClick' | 'class'> & {
  /** `main`, `bad`, `small` or `plain`. */
  readonly look?: string
  /** If it returns a string, the button shows it briefly. */
  readonly onClick?: () => unknown
  readonly children: ComponentChildren
}

export function Button({ look = '', onClick, children, ...more }: ButtonProps) {
  const answer = useSignal('')
  const isBusy = useSignal(false)
  const click = async () => {
    if (isBusy.value) return
    isBusy.value = true
    try {
      const text = await onClick?.()
      if (typeof text !== 'string') return
      answer.value = text
      setTimeout(() => {
        answer.value = ''
      }, answerMs)
    } finally {
      isBusy.value = false
    }
  }
  return (
    <button type="button" class={`button ${look}`} onClick={() => void click()} {...more}>
      {answer.value || children}
    </button>
  )
}

/** Returns the text for the button to show afterwards. */
export async function copyText(text: string): Promise<string> {
  try {
    await navigator.clipboard.writeText(text)
    return 'Copied'
  } catch {
    // Browsers have no clipboard for pages that came over plain HTTP from another machine.
    return 'Not allowed here'
  }
}

export function CopyButton({ text, children = 'Copy' }: { text: () => string; children?: string }) {
  return (
    <Button look="small" onClick={() => copyText(text())}>
      {children}
    </Button>
  )
}

/** A command that works as it is printed. */
export function Command({ text }: { text: string }) {
  return (
    <div class="command">
      {/* Words of their own: a browser would break lines within --options. */}
      <code>{text.split(' ').map((word, index) => [index > 0 && ' ', <span key={index}>{word}</span>])}</code>
      <CopyButton text={() => text} />
    </div>
  )
}

const defaultAddresses = ['127.0.0.1:9400', 'localhost:9400']

/** Builds a command line from `rest` that connects to this broker. */
export function commandLine(rest: string): string {
  const isTls = location.protocol === 'https:'
  if (!isTls && defaultAddresses.includes(location.host)) return `streambus ${rest}`
  return `streambus ${rest} --server ${isTls ? `wss://${location.host}` : location.host}`
}
