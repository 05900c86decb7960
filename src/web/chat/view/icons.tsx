import type { ComponentChildren } from 'preact'

function Icon({ children }: { readonly children: ComponentChildren }) {
  return (
    <svg class="icon" viewBox="0 0 20 20" aria-hidden="true">
      {children}
    </svg>
  )
}

export const BackIcon = () => (
  <Icon>
    <path d="M12 4.5 6.5 10l5.5 5.5" />
  </Icon>
)

export const SendIcon = () => (
  <Icon>
    <path d="M10 16V4.5M5 9.5l5-5 5 5" />
  </Icon>
)

export const DownIcon = () => (
  <Icon>
    <path d="M10 4v11.5M5 10.5l5 5 5-5" />
  </Icon>
)

export const SearchIcon = () => (
  <Icon>
    <circle cx="9" cy="9" r="5" />
    <path d="m13 13 3.5 3.5" />
  </Icon>
)

export const SmileIcon = () => (
  <Icon>
    <circle cx="10" cy="10" r="7" />
    <path d="M7 12c1.6 2 4.4 2 6 0M7.5 8v.01M12.5 8v.01" />
  </Icon>
)

export const SignOutIcon = () => (
  <Icon>
    <path d="M8 4H5v12h3M9 10h7.5M13.5 7l3 3-3 3" />
  </Icon>
)

export const BellIcon = () => (
  <Icon>
    <path d="M5 14h10c-1-1-1.5-2-1.5-5.5a3.5 3.5 0 0 0-7 0C6.5 12 6 13 5 14zM9 16.5h2" />
  </Icon>
)

export const VisibleIcon = () => (
  <Icon>
    <path d="M3 10c3.5-5.5 10.5-5.5 14 0-3.5 5.5-10.5 5.5-14 0z" />
    <circle cx="10" cy="10" r="2" />
  </Icon>
)

export const HiddenIcon = () => (
  <Icon>
    <path d="M3 10c3.5-5.5 10.5-5.5 14 0-3.5 5.5-10.5 5.5-14 0zM4 16 16 4" />
  </Icon>
)

export const SystemIcon = () => (
  <Icon>
    <circle cx="10" cy="10" r="6" />
    <path class="filled" d="M10 4a6 6 0 0 1 0 12z" />
  </Icon>
)

export const LightIcon = () => (
  <Icon>
    <circle cx="10" cy="10" r="3" />
    <path d="M10 3v1.5M10 15.5V17M3 10h1.5M15.5 10H17M5 5l1 1M14 14l1 1M15 5l-1 1M6 14l-1 1" />
  </Icon>
)

export const DarkIcon = () => (
  <Icon>
    <path d="M16 11.5A6.5 6.5 0 0 1 8.5 4a6.5 6.5 0 1 0 7.5 7.5z" />
  </Icon>
)

/** Two overlapping rings: the sign of ringset. */
export const Rings = ({ class: state = '' }: { readonly class?: string }) => (
  <svg class={`rings ${state}`} viewBox="0 0 36 24" aria-hidden="true">
    <circle cx="12" cy="12" r="9.5" />
    <circle cx="24" cy="12" r="9.5" />
  </svg>
)
