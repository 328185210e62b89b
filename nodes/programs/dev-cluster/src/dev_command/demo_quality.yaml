# The quality evaluation and the call categories of the demo centre. These documents need a history database.
kind: EvaluationForm
name: customer-call
title: Customer call
pass_percent: 75
sections:
  - name: opening
    text: Opening
    questions:
      - { name: greeting, weight: 1, text: "Did the agent greet the customer and give their name?" }
      - name: identity
        weight: 1
        text: "Was the customer verified before account details were discussed?"
        critical: true
        allow_not_applicable: true
  - name: solution
    text: Solution
    questions:
      - { name: listening, weight: 2, text: "Did the agent listen and confirm the request?" }
      - name: advice
        weight: 3
        text: "Was the advice correct and complete?"
        options:
          - { name: correct, text: Correct, points: 2 }
          - { name: partly, text: Partly correct, points: 1 }
          - { name: wrong, text: Wrong, points: 0 }
  - name: closing
    text: Closing
    questions:
      - { name: next-steps, weight: 1, text: "Did the agent explain the next steps?", allow_not_applicable: true }
---
kind: SamplingRule
name: daily-review
title: Daily review
form: customer-call
evaluators: [petra]
calls_per_agent: 1
period: day
recording: present
---
kind: Category
name: cancellation
title: Cancellation
phrases: [cancel, terminate, "close my account"]
speaker: customer
---
kind: Category
name: invoice
title: Invoice
phrases: [invoice, bill, refund]
