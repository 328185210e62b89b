// Sends the changes to an open evaluation one after the other, because each needs the version that the previous one returned.
import { ApiError, rpc } from '../api/client.ts';
import type { Evaluation } from '../api/types.ts';

/** The fields that identify the version that a request changes. */
export interface BaseVersion {
  id: number;
  base_version: number;
}

/** It emits `change`. */
export class EvaluationEditor extends EventTarget {
  /** The answers that the server has not confirmed, by question. */
  readonly unsaved = new Map<string, string>();
  error: ApiError | undefined;
  /** True after someone else's change. Nothing is sent until the user has decided about the unsaved answers. */
  hasConflict = false;

  #lastRequest: Promise<unknown> = Promise.resolve();

  constructor(public evaluation: Evaluation) {
    super();
  }

  answerTo(question: string): string {
    return this.unsaved.get(question) ?? this.evaluation.details?.answers.find((answer) => answer.question === question)?.answer ?? '';
  }

  setAnswer(question: string, answer: string): void {
    this.unsaved.set(question, answer);
    this.#changed();
    void this.saveAnswers();
  }

  saveAnswers(): Promise<boolean> {
    return this.change(async (base) => {
      const answers = [...this.unsaved].map(([question, answer]) => ({ question, answer }));
      if (!answers.length) return this.evaluation;
      const saved = await rpc('Quality/AnswerEvaluation', { ...base, answers });
      // The user may have chosen another answer in the meantime.
      for (const { question, answer } of answers) if (this.unsaved.get(question) === answer) this.unsaved.delete(question);
      return saved;
    });
  }

  /** Ends a conflict or an error, and either saves the unsaved answers or discards them. */
  resume(keepAnswers: boolean): Promise<boolean> {
    if (!keepAnswers) this.unsaved.clear();
    this.hasConflict = false;
    return this.saveAnswers();
  }

  /** Sends a request after all earlier ones, and resolves to whether it succeeded. */
  change(request: (base: BaseVersion) => Promise<Evaluation>): Promise<boolean> {
    const result = this.#lastRequest.then(() => !this.hasConflict && this.#send(request)).finally(() => this.#changed());
    this.#lastRequest = result;
    return result;
  }

  async #send(request: (base: BaseVersion) => Promise<Evaluation>): Promise<boolean> {
    const { id, version } = this.evaluation;
    try {
      this.evaluation = await request({ id, base_version: version });
      this.error = undefined;
      return true;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.code === 'FailedPrecondition') this.evaluation = await rpc('Quality/GetEvaluation', { id }).catch(() => this.evaluation);
      this.hasConflict = this.evaluation.version !== version;
      this.error = this.hasConflict ? undefined : error;
      return false;
    }
  }

  #changed(): void {
    this.dispatchEvent(new Event('change'));
  }
}
