import type { ComponentChildren } from 'preact'

export function Icon({ children }: { readonly children: ComponentChildren }) {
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

export const PhoneIcon = () => (
  <Icon>
    <path d="M4 3.5h3L8.5 7 7 9q1.5 2.5 4 4l2-1.5 3.5 1.5v3Q15 17 13 16.5 5 15 3.5 7 3 5 4 3.5" />
  </Icon>
)

export const CameraIcon = () => (
  <Icon>
    <rect x="2.5" y="5" width="10.5" height="10" rx="2" />
    <path d="m13 9 4.5-2.5v7L13 11" />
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

export const LockIcon = () => (
  <Icon>
    <rect x="4.5" y="9" width="11" height="7.5" rx="2" />
    <path d="M7 9V6.5a3 3 0 0 1 6 0V9" />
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

export const ThemeIcon = () => (
  <Icon>
    <circle cx="10" cy="10" r="6" />
    <path class="filled" d="M10 4a6 6 0 0 1 0 12z" />
  </Icon>
)

export const MoreIcon = () => (
  <Icon>
    <path class="dots" d="M4.5 10h.01M10 10h.01M15.5 10h.01" />
  </Icon>
)

export const outline = (path: string) => () => (
  <Icon>
    <path d={path} />
  </Icon>
)

export const CloseIcon = outline('M5.5 5.5l9 9M14.5 5.5l-9 9')
export const PlusIcon = outline('M10 4.5v11M4.5 10h11')
export const ReplyIcon = outline('M8 5 4 9l4 4M4 9h7a5 5 0 0 1 5 5v1')
export const ForwardIcon = outline('m12 5 4 4-4 4M16 9H9a5 5 0 0 0-5 5v1')
export const EditIcon = outline('m4 16 .8-3.4L13.4 4 16 6.6l-8.6 8.6zM11.5 6l2.5 2.5')
export const DeleteIcon = outline('M4 6h12M8 6V4h4v2M5.5 6l.7 10h7.6l.7-10')
export const CopyIcon = outline('M7.5 7.5H16V16H7.5zM4 12.5V4h8.5')
export const PinIcon = outline('M7 3.5h6M8 3.5v5L5.5 12h9L12 8.5v-5M10 12v5')
export const CheckIcon = outline('m4.5 10.5 3.5 3.5 7.5-8')
export const MutedIcon = outline(
  'M5 14h10c-1-1-1.5-2-1.5-5.5a3.5 3.5 0 0 0-7 0C6.5 12 6 13 5 14zM9 16.5h2M4 4l12 13'
)
export const ArchiveIcon = outline('M3.5 4.5h13v3h-13zM4.5 7.5v8h11v-8M8.5 10.5h3')
export const MessageIcon = outline('M4 4.5h12v9H9l-3 3v-3H4z')
export const ClockIcon = outline('M10 3.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13M10 6.5V10l2.5 1.5')
export const GuestIcon = outline('M10 2.5 17.5 10 10 17.5 2.5 10zM10 7.5l2.5 2.5-2.5 2.5L7.5 10z')
export const BlockIcon = outline('M10 3.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13zM5.5 5.5l9 9')
export const PersonIcon = outline(
  'M13 6.5a3 3 0 1 1-6 0 3 3 0 0 1 6 0M4 16.5c.5-3 3-4.5 6-4.5s5.5 1.5 6 4.5'
)
export const PeopleIcon = outline(
  'M8 4.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5zM3 16c.5-5 9.5-5 10 0M13 4.7a2.5 2.5 0 0 1 0 4.6M15 12.5c1.2.6 1.9 1.8 2 3.5'
)
export const SettingsIcon = outline(
  'M3.5 6.5h2M9.5 6.5h7M3.5 13.5h7M14.5 13.5h2M7.5 4.5a2 2 0 1 0 0 4 2 2 0 0 0 0-4M12.5 11.5a2 2 0 1 0 0 4 2 2 0 0 0 0-4'
)
export const AttachIcon = outline(
  'm15.5 9.5-5.3 5.3a3.5 3.5 0 0 1-5-5l5.7-5.6a2.3 2.3 0 0 1 3.3 3.3l-5.6 5.6a1.1 1.1 0 0 1-1.6-1.6L12 6.5'
)
export const MicrophoneIcon = outline(
  'M7.5 5.5a2.5 2.5 0 0 1 5 0v4a2.5 2.5 0 0 1-5 0zM5 9.5a5 5 0 0 0 10 0M10 14.5V17'
)
export const KeyboardIcon = outline(
  'M2.5 5.5h15v9h-15zM6.5 12h7M5.5 8.5h.01M8.5 8.5h.01M11.5 8.5h.01M14.5 8.5h.01'
)
export const CalendarIcon = outline('M4 5.5h12V16H4zM4 9h12M7.5 3.5v3M12.5 3.5v3')
export const RoomIcon = outline('M8 4 7 16M13 4l-1 12M4.5 7.5H16M4 12.5h11.5')
export const ShieldIcon = outline('M10 3 4.5 5v5c0 3.5 2.5 5.8 5.5 7 3-1.2 5.5-3.5 5.5-7V5z')

/** Two overlapping rings: the ringset logo. */
export const Rings = ({ class: state = '' }: { readonly class?: string }) => (
  <svg class={`rings ${state}`} viewBox="0 0 36 24" aria-hidden="true">
    <circle cx="12" cy="12" r="9.5" />
    <circle cx="24" cy="12" r="9.5" />
  </svg>
)
