interface Standing {
  readonly bot: boolean
  readonly deactivated: boolean
  readonly guest?: boolean | undefined
}

const rankOf = ({ bot, deactivated, guest = false }: Standing): number =>
  4 * Number(bot) + 2 * Number(deactivated) + Number(guest)

/**
 * The order in which people are imported. The first account that maps to a user creates that user,
 * who must be active, and a member, if any of the accounts is. The first also gets a contested
 * handle.
 */
export const byPrecedence = (a: Standing, b: Standing): number => rankOf(a) - rankOf(b)
