# The template "Take an order", which docs/guides/ivr/ivr-templates.md describes.
# Replace the lookup's URL and the queue `support` with your own.
kind: Flow
name: take-order
title: Take an order
agent-request: { queue: support }
steps:
  - set: { language: es }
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
      - { value: agua sin gas, synonyms: [ sin gas, agua natural ] }
      - { value: agua con gas, synonyms: [ con gas, soda ] }
      - { value: jugo de manzana, synonyms: [ jugo, zumo de manzana, zumo ] }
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
  es: Gracias por llamar.
---
kind: Prompt
name: take-order-ask-address
text:
  es: Puedo tomar su pedido. ¿A qué dirección lo enviamos?
---
kind: Prompt
name: take-order-ask-product
text:
  es: "¿Qué desea: agua sin gas, agua con gas o jugo de manzana?"
---
kind: Prompt
name: take-order-product-keys
text:
  es: También puede pulsar 1 para agua sin gas, 2 para agua con gas o 3 para jugo de manzana.
---
kind: Prompt
name: take-order-ask-quantity
text:
  es: ¿Cuántas cajas?
---
kind: Prompt
name: take-order-quantity-keys
text:
  es: También puede marcar la cantidad, seguida de la tecla almohadilla o numeral.
---
kind: Prompt
name: take-order-ask-delivery-day
text:
  es: ¿Qué día desea la entrega?
---
kind: Prompt
name: take-order-day-keys
text:
  es: "También puede marcar cuatro dígitos: dos para el día y dos para el mes. Después, pulse la tecla almohadilla o numeral."
---
kind: Prompt
name: take-order-your-order
text:
  es: Este es su pedido.
---
kind: Prompt
name: take-order-quantity-is
text:
  es: "Cantidad de cajas:"
---
kind: Prompt
name: take-order-delivery-is
text:
  es: "Entrega:"
---
kind: Prompt
name: take-order-confirm-order
text:
  es: ¿Confirmo este pedido? Diga sí o pulse 1. Para cambiarlo, diga no o pulse 2.
---
kind: Prompt
name: take-order-order-failed
text:
  es: No pude confirmar su pedido. Un agente le atenderá.
---
kind: Prompt
name: take-order-ordered
text:
  es: Gracias. Su pedido está registrado.
---
kind: Prompt
name: take-order-order-number-is
text:
  es: Su número de pedido es
---
kind: Prompt
name: take-order-total-is
text:
  es: El total es
---
kind: Prompt
name: take-order-farewell
text:
  es: Hasta pronto.
---
kind: Prompt
name: take-order-day-taken
text:
  es: Lo siento, ya no quedan entregas para ese día. Elija otro, o pida hablar con un agente.
---
kind: Prompt
name: take-order-sold-out
text:
  es: Lo siento, ese producto está agotado. Elija otro, o pida hablar con un agente.
