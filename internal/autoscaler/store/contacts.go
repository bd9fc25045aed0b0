package store

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"
)

// contactsVersion is the version of the stored form of Contacts.
const contactsVersion = 1

// Contacts says when the clusters of a replica have last reported. A roll-up that repeats the last one is not saved, so the other objects do
// not show that. Only Maintenance decides by it.
type Contacts struct {
	Version int `json:"version"`
	// SilentAfterSeconds is the replica's policy.silentAfter.
	SilentAfterSeconds float64 `json:"silentAfterSeconds"`
	// ReportedAt is by cluster.
	ReportedAt map[string]time.Time `json:"reportedAt"`
}

// contactsKey takes the name of a replica, which is empty without sharding.
func contactsKey(replica string) string {
	return contactsPrefix + url.PathEscape(cmp.Or(replica, "autoscaler")) + objectSuffix
}

// SaveContacts replaces the contacts of a replica.
func (s *Store) SaveContacts(ctx context.Context, replica string, c Contacts) error {
	c.Version = contactsVersion
	data, err := json.Marshal(c)
	if err != nil {
		return fmt.Errorf("encoding the contacts: %w", err)
	}
	return s.bucket.Write(ctx, contactsKey(replica), data)
}

// Contacts returns the contacts of a replica.
func (s *Store) Contacts(ctx context.Context, replica string) (Contacts, error) {
	return s.readContacts(ctx, contactsKey(replica))
}

// readContacts returns no contacts for an object that is missing or damaged. Its replica overwrites it.
func (s *Store) readContacts(ctx context.Context, key string) (Contacts, error) {
	data, _, err := s.bucket.Read(ctx, key)
	if err != nil && !isDamage(err) {
		return Contacts{}, err
	}
	var c Contacts
	if isValid := json.Unmarshal(data, &c) == nil; !isValid {
		return Contacts{}, nil
	}
	return c, nil
}

// contactsWith returns the contacts of the replica that has last heard from a cluster. They are empty if none has.
func (s *Store) contactsWith(ctx context.Context, cluster string) (last Contacts, err error) {
	for key, err := range s.bucket.List(ctx, contactsPrefix, 0) {
		if err != nil {
			return Contacts{}, err
		}
		c, err := s.readContacts(ctx, key)
		if err != nil {
			return Contacts{}, err
		}
		if c.ReportedAt[cluster].After(last.ReportedAt[cluster]) {
			last = c
		}
	}
	return last, nil
}
