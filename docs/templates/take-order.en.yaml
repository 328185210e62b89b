# The template "Take an order", which docs/guides/ivr/ivr-templates.md describes.
# Replace the lookup's URL and the queue `support` with your own.
kind: Flow
name: take-order
title: Take an order
agent-request: { queue: support }
steps:
  - set: { language: en }
  - say: take-order-welcome
  - ask: take-order-ask-address
    keep: address
    type: text
    tries: 2
  - label: product
    ask: take-order-ask-product
    keep: product
    type: choice
    choices:
      - { value: still water, synonyms: [ still, plain water ] }
      - { value: sparkling water, synonyms: [ sparkling, fizzy water, soda water ] }
      - { value: apple juice, synonyms: [ juice ] }
    keypad-prompt: take-order-product-keys
    otherwise: { jump: agent }
  - ask: take-order-ask-quantity
    keep: quantity
    digits: 1-2
    speech: true
    always-confirm: true
    keypad-prompt: take-order-quantity-keys
    otherwise: { jump: agent }
  - label: day
    ask: take-order-ask-delivery-day
    keep: day
    type: date
    dates: future
    keypad-prompt: take-order-day-keys
    otherwise: { jump: agent }
  - say: [ take-order-your-order, { name: product }, take-order-quantity-is, { number: quantity }, take-order-delivery-is, { date: day } ]
  - ask: take-order-confirm-order
    keys: { 1: { jump: place }, 2: { jump: product } }
    intents: { yes: { jump: place }, no: { jump: product } }
    otherwise: { jump: agent }
  - label: place
    say: one-moment
  - http-lookup: https://shop.example.com/orders
    method: POST
    send: { caller: caller, address: address, product: product, quantity: quantity, day: day }
    keep: { status: status, order: order, total: total }
    within: 5s
    otherwise: { jump: failed }
  - when: { kept: { status: ordered } }
    jump: ordered
  - when: { kept: { status: taken } }
    jump: taken
  - when: { kept: { status: sold-out } }
    jump: sold-out
  - label: failed
    say: take-order-order-failed
  - label: agent
    queue: support
  - hang-up: { prompt: too-many }
  - label: ordered
    say: take-order-ordered
  - say: [ take-order-order-number-is, { digits: order }, take-order-total-is, { money: total } ]
    otherwise: { jump: goodbye }
  - label: goodbye
    hang-up: { prompt: take-order-farewell }
  - label: taken
    say: take-order-day-taken
  - jump: day
  - label: sold-out
    say: take-order-sold-out
  - jump: product
---
kind: Prompt
name: take-order-welcome
text:
  en: Thank you for calling.
---
kind: Prompt
name: take-order-ask-address
text:
  en: I can take your order. Which address shall we deliver to?
---
kind: Prompt
name: take-order-ask-product
text:
  en: "What would you like: still water, sparkling water or apple juice?"
---
kind: Prompt
name: take-order-product-keys
text:
  en: You can also press 1 for still water, 2 for sparkling water, or 3 for apple juice.
---
kind: Prompt
name: take-order-ask-quantity
text:
  en: How many crates?
---
kind: Prompt
name: take-order-quantity-keys
text:
  en: You can also enter the number, followed by the hash key.
---
kind: Prompt
name: take-order-ask-delivery-day
text:
  en: Which day shall we deliver?
---
kind: Prompt
name: take-order-day-keys
text:
  en: "You can also enter four digits: two for the day, and two for the month. Then press the hash key."
---
kind: Prompt
name: take-order-your-order
text:
  en: This is your order.
---
kind: Prompt
name: take-order-quantity-is
text:
  en: "Number of crates:"
---
kind: Prompt
name: take-order-delivery-is
text:
  en: "Delivery:"
---
kind: Prompt
name: take-order-confirm-order
text:
  en: Shall I place this order? Say yes or press 1. To change it, say no or press 2.
---
kind: Prompt
name: take-order-order-failed
text:
  en: I could not confirm your order. An agent will help you.
---
kind: Prompt
name: take-order-ordered
text:
  en: Thank you. Your order is placed.
---
kind: Prompt
name: take-order-order-number-is
text:
  en: Your order number is
---
kind: Prompt
name: take-order-total-is
text:
  en: The total is
---
kind: Prompt
name: take-order-farewell
text:
  en: Goodbye.
---
kind: Prompt
name: take-order-day-taken
text:
  en: I am sorry, all deliveries on that day are taken. Please choose another, or ask for an agent.
---
kind: Prompt
name: take-order-sold-out
text:
  en: I am sorry, that is sold out. Please choose something else, or ask for an agent.
