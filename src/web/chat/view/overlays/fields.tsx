import { useId } from 'preact/hooks'
import './fields.css'

interface TextFieldProps {
  readonly label: string
  readonly name: string
  readonly hint?: string
  readonly defaultValue?: string
  readonly maxLength?: number
  readonly required?: boolean
  readonly readOnly?: boolean
  readonly autofocus?: boolean
}

export function TextField({ label, hint, ...input }: TextFieldProps) {
  const id = useId()
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <input
        id={id}
        dir="auto"
        autocomplete="off"
        autocapitalize="none"
        aria-describedby={`${id}-hint`}
        {...input}
      />
      <p class="hint" id={`${id}-hint`}>
        {hint}
      </p>
    </div>
  )
}

interface ChoiceFieldProps<T extends string> {
  readonly label: string
  readonly name: string
  /** The label for each value. */
  readonly choices: Readonly<Record<T, string>>
  readonly value: NoInfer<T>
  readonly onChange?: (value: NoInfer<T>) => void
}

export function ChoiceField<T extends string>(props: ChoiceFieldProps<T>) {
  const { label, name, choices, value, onChange } = props
  const id = useId()
  return (
    <div class="field choice-field">
      <label for={id}>{label}</label>
      <select id={id} name={name} onChange={event => onChange?.(event.currentTarget.value as T)}>
        {Object.entries<string>(choices).map(([choice, text]) => (
          <option key={choice} value={choice} selected={choice === value}>
            {text}
          </option>
        ))}
      </select>
    </div>
  )
}

interface SwitchFieldProps {
  readonly label: string
  readonly isOn: boolean
  readonly onChange: (isOn: boolean) => unknown
}

export function SwitchField({ label, isOn, onChange }: SwitchFieldProps) {
  return (
    <button
      type="button"
      class="switch"
      role="switch"
      aria-checked={isOn}
      onClick={() => onChange(!isOn)}
    >
      {label}
    </button>
  )
}
