/** An error that an operator can act on: printed as what / why / try. */
export class StepError extends Error {
  constructor(what, why, remedy) {
    super(what);
    this.why = why;
    this.remedy = remedy;
  }
}
