/** The vocabulary of the files `types-*.ts`. */
type Call = (...parameters: never) => unknown

export type Field<T, Name extends keyof NonNullable<T>> = NonNullable<T>[Name]
export type Argument<F extends Call | undefined, Index extends number> = Parameters<NonNullable<F>>[Index]
export type Result<F extends Call | undefined> = Awaited<ReturnType<NonNullable<F>>>
