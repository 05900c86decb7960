/** Device classes, ordered by wire number. */
export const deviceClasses = ['mobile', 'desktop', 'web', 'bot'] as const
export type DeviceClass = (typeof deviceClasses)[number]
