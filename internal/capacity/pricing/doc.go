// Package pricing formats prices for people, and defines the price of machines that are paid for already. The use of such a machine adds
// nothing to the bill, so its price is only a token, by which the planner recognizes it.
//
// The package knows no currency: prices are in the currency of the provider's offerings. Start reading at WithToken.
package pricing
