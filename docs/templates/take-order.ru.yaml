# The template "Take an order", which docs/guides/ivr/ivr-templates.md describes.
# Replace the lookup's URL and the queue `support` with your own.
kind: Flow
name: take-order
title: Take an order
agent-request: { queue: support }
steps:
  - set: { language: ru }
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
      - { value: питьевая вода, synonyms: [ простая вода ] }
      - { value: газировка, synonyms: [ газированная вода, минералка ] }
      - { value: яблочный сок, synonyms: [ сок ] }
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
  ru: Спасибо за звонок.
---
kind: Prompt
name: take-order-ask-address
text:
  ru: Я могу принять ваш заказ. По какому адресу его доставить?
---
kind: Prompt
name: take-order-ask-product
text:
  ru: "Что вы хотите заказать: питьевую воду, газировку или яблочный сок?"
---
kind: Prompt
name: take-order-product-keys
text:
  ru: "Можно также нажать клавишу: 1 — питьевая вода, 2 — газировка, 3 — яблочный сок."
---
kind: Prompt
name: take-order-ask-quantity
text:
  ru: Сколько ящиков?
---
kind: Prompt
name: take-order-quantity-keys
text:
  ru: Можно также набрать количество и нажать решётку.
---
kind: Prompt
name: take-order-ask-delivery-day
text:
  ru: В какой день доставить заказ?
---
kind: Prompt
name: take-order-day-keys
text:
  ru: "Можно также набрать четыре цифры: две для числа и две для месяца. Затем нажмите решётку."
---
kind: Prompt
name: take-order-your-order
text:
  ru: Вот ваш заказ.
---
kind: Prompt
name: take-order-quantity-is
text:
  ru: "Количество ящиков:"
---
kind: Prompt
name: take-order-delivery-is
text:
  ru: "Доставка:"
---
kind: Prompt
name: take-order-confirm-order
text:
  ru: Оформить заказ? Скажите «да» или нажмите 1. Чтобы изменить его, скажите «нет» или нажмите 2.
---
kind: Prompt
name: take-order-order-failed
text:
  ru: Не удалось подтвердить заказ. Вам поможет оператор.
---
kind: Prompt
name: take-order-ordered
text:
  ru: Спасибо. Ваш заказ оформлен.
---
kind: Prompt
name: take-order-order-number-is
text:
  ru: "Номер заказа:"
---
kind: Prompt
name: take-order-total-is
text:
  ru: "Сумма заказа:"
---
kind: Prompt
name: take-order-farewell
text:
  ru: До свидания.
---
kind: Prompt
name: take-order-day-taken
text:
  ru: К сожалению, в этот день доставка занята. Выберите другой день или попросите оператора.
---
kind: Prompt
name: take-order-sold-out
text:
  ru: К сожалению, этот товар закончился. Выберите другой или попросите оператора.
